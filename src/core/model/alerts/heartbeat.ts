// A heartbeat is an alert that always fires. It is sent to an outside service, which notifies somebody when it stops.

/** The name in the rules of `promhive init`, of the chart and of kube-prometheus. */
export const heartbeatAlertName = 'Watchdog'

/**
 * Whether the name alone shows that an alert is a heartbeat. kube-prometheus used to call it `DeadMansSwitch`.
 * A name that only resembles these, such as `HeartbeatMissing`, may be that of a real alert.
 */
export const isStandardHeartbeat = (alertName: string): boolean =>
  alertName === heartbeatAlertName || alertName === 'DeadMansSwitch'
