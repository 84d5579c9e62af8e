title: MySQL and MariaDB
port: 9104
prefix: mysql_
metric: mysql_up
up: mysql_up
dashboard: promhive-mysql
