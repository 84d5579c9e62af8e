/** Why a rule's result is partial if it lacks only whole targets of senders. */
export const refusedSendersLack = 'remote write or OTLP was refused, and the senders have yet to deliver those samples'
