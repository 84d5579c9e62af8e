title: nginx
port: 9113
prefix: nginx_
metric: nginx_up
up: nginx_up
dashboard: promhive-nginx
