// A heartbeat is an alert that always fires. It is sent to an outside service, which notifies somebody when it stops.

/** The name in the rules of `promhive init`, of the chart and of kube-prometheus. */
export const heartbeatAlertName = 'Watchdog'

/** Older releases of kube-prometheus call it `DeadMansSwitch`. */
export const isHeartbeatName = (alertName: string): boolean =>
  alertName === heartbeatAlertName || alertName === 'DeadMansSwitch'
