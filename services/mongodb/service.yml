title: MongoDB
port: 9216
prefix: mongodb_
metric: mongodb_up
up: mongodb_up
