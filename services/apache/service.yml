title: Apache
port: 9117
prefix: apache_
metric: apache_up
up: apache_up
