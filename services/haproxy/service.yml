title: HAProxy
port: 8404
prefix: haproxy_
metric: haproxy_process_start_time_seconds
dashboard: promhive-haproxy
