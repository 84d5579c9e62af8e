title: Memcached
port: 9150
prefix: memcached_
metric: memcached_up
up: memcached_up
