import type { AlertOrigin } from '../../core/model/alerts/origin.ts'
import type { Labels } from '../../core/model/labels.ts'

/** An alert for Alertmanagers. It never changes; relabelling makes a new object. */
export type OutgoingAlert = Readonly<{
  labels: Labels
  /** Flat pairs like labels; values may be empty. */
  annotations: readonly string[]
  startsAtMs: number
  /** When the alert was resolved or, for a firing alert, when it expires without further messages. */
  endsAtMs: number
  generatorUrl: string
  /**
   * External Alertmanagers have resolved the alert by timeout. They must not get it again until its rule confirms it.
   */
  hasExpired?: boolean
  /** The state of the alert in its rule. Only the embedded Alertmanager, which runs inside this server, gets it. */
  origin?: AlertOrigin | undefined
}>
