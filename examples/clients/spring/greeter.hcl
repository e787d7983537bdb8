service        "greeter"            { policy = "write" }  # register and deregister itself
service_prefix ""                   { policy = "read" }   # find services
node_prefix    ""                   { policy = "read" }   # see their nodes
key_prefix     "config/greeter"     { policy = "read" }   # its settings, including profiles
key_prefix     "config/application" { policy = "read" }   # shared settings
