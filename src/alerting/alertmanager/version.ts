/**
 * The version of Prometheus' Alertmanager that this one is compatible with in its API, files, notifications and
 * messages between peers. Other programs check it.
 */
export const alertmanagerVersion = '0.35.1'
