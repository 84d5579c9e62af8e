title: Machine
port: 9100
prefix: node_
metric: node_uname_info
dashboard: promhive-machine
