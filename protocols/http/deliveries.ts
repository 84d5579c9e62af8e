// The API that tells whether an Alertmanager's receivers work: the last deliveries of each integration, and test
// notifications. A saved receiver is one that a user has stored through the API, not in the configuration file.

export const deliveriesPath = 'api/promhive/deliveries'
/** Tests a receiver of the configuration file. */
export const receiverTestPath = 'api/promhive/receivers/test'
/** Tests a receiver of the configuration that the caller has saved through the API. */
export const savedReceiverTestPath = 'api/promhive/config/test'

export const receiverFailingMetricName = 'promhive_alertmanager_receiver_failing'

export type IntegrationDeliveriesResponse = Readonly<{
  receiver: string
  /** Such as `slack[0]`. */
  integration: string
  /** Only for a saved receiver: the label of its tenant, or no label if it has none. */
  owner?: Readonly<Record<string, string>>
  /** The last notification that the integration has delivered. */
  lastSuccess: Readonly<{ at: string; isTest: boolean }> | null
  /** Set if all attempts since the last success or change have failed. */
  failure: Readonly<{
    since: string
    lastAt: string
    /** Hidden from tenants if the receiver is shared, because it may quote the alerts of others. */
    error?: string
    /** Whether it has stopped retrying a notification. */
    hasGivenUp: boolean
  }> | null
  /** Whether it has given up a notification, or has failed for five minutes. */
  isFailing: boolean
}>

export type DeliveriesResponse = Readonly<{ integrations: readonly IntegrationDeliveriesResponse[] }>

/** `error` is null if the integration has accepted the notification. */
export type TestResult = Readonly<{ integration: string; error: string | null }>

export type ReceiverTestResponse = Readonly<{ results: readonly TestResult[] }>
