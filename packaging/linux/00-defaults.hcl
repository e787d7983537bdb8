# Package defaults. This file is loaded first, so any other file can override it.
# To store data elsewhere, also add that directory to ReadWritePaths with `systemctl edit rollcall`.
data_dir = "/var/lib/rollcall"
