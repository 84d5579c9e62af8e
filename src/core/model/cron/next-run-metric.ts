/** While a cron job is late: the time from which a report belongs to its next run, and not to the missed one. */
export const nextRunMetric = 'promhive_check_next_run_timestamp_seconds'
