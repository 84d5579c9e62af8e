// The API that makes a server keep the series of availability for 400 days, whatever its retention is.
//
//   GET  /api/promhive/availability/retention   KeptAvailability
//   POST /api/promhive/availability/retention   KeptAvailability   parameter: keep, which is true or false
//
// Both have the envelope of /api/v1. The POST needs the right `admin`, and applies to all nodes of a hive.

export const keptAvailabilityPath = '/api/promhive/availability/retention'

export const availabilityKeptDays = 400

export type KeptAvailability = Readonly<{
  isOn: boolean
  /** How long the series are kept now; null without a time limit, and with a bucket, which has its own. */
  timeMs: number | null
  /** What may remove them before 400 days although it is on, in whole sentences. */
  limits: readonly string[]
}>
