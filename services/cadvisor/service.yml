title: Containers
port: 8080
prefix: cadvisor_
metric: cadvisor_version_info
dashboard: promhive-cadvisor
