// The silences of pending alerts. An Alertmanager gets an alert only when it fires, so its own API cannot name them.
import type { LabelMap } from '../prometheus-responses.ts'

export const pendingSilencesPath = 'api/promhive/pending_silences'

/** `labels` are as in the alert's rule. `silencedBy` has the ids of the active silences that would mute it. */
export type SilencedPendingAlert = Readonly<{ labels: LabelMap; silencedBy: readonly string[] }>
