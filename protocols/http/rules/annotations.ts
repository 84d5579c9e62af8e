// Annotations of an alerting rule that are instructions for the server. Notifications and pages do not show them.

export const ruleAnnotations = {
  /** A template that gives one alert another `keep_firing_for`. */
  keepFiringFor: 'promhive_keep_firing_for',
  /** A template. While it gives `true`, a pending alert does not begin to fire. */
  staysPending: 'promhive_stays_pending',
  /** The expression that links and graphs show in place of the rule's. */
  graph: 'promhive_graph',
  /** With `true`, alerts begin even while some series cannot be read, because these would only add details. */
  partialData: 'promhive_partial_data',
  /** A template that gives `true` while a target responds again, although the expression still has its alert. */
  responds: 'promhive_responds',
  /** A query for targets. An alert of such a target that the rule's result lacks keeps its state. */
  unknownWhile: 'promhive_unknown_while',
} as const

export const ruleAnnotationNames: ReadonlySet<string> = new Set(['promhive_for', ...Object.values(ruleAnnotations)])
