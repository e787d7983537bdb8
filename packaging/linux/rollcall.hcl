# Rollcall agent configuration. All *.hcl and *.json files in this directory are loaded in alphabetical order.
# Start the agent with `systemctl enable --now rollcall`; apply changes with `systemctl reload rollcall`.

# Servers to join:
# retry_join = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]

# On servers only:
# server = true
# bootstrap_expect = 3
