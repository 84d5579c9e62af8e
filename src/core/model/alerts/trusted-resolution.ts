// After a partition, one side may have resolved an alert that the other still has. Usually either may be right, because
// a node that is cut off lacks samples. But only a reported success resolves a cron job's alert, and the side that
// still has it has merely missed that report.

/** With `true`, an alert that the other side of a partition has resolved waits before it pages again. */
export const trustsResolutionAnnotation = 'promhive_trust_resolution'
