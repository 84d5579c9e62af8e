// The built-in rules for the server's own health.
import { dayMs, minuteMs } from '../../core/base/time/units.ts'
import type { BuiltInRule } from './rule.ts'

export const monitoringRules: readonly BuiltInRule[] = [
  {
    name: 'NotificationsFailing',
    group: 'monitoring',
    // The server reports a receiver that delivers nothing. This rule is for one that fails now and then
    expr:
      'sum by (integration) (increase(alertmanager_notifications_failed_total{reason!="contextCanceled"}[10m])) > 0 ' +
      'unless on () promhive_blind_spot{kind="failing-receiver"}',
    forMs: 20 * minuteMs,
    severity: 'warning',
    summary: 'Notifications by {{ $labels.integration }} keep failing: the page Notifications says why',
    runbook: 'runbook-server#notifications-are-failing',
  },
  {
    name: 'ConfigReloadFailed',
    group: 'monitoring',
    expr: 'prometheus_config_last_reload_successful == 0 or alertmanager_config_last_reload_successful == 0',
    forMs: 10 * minuteMs,
    severity: 'warning',
    summary: '{{ $labels.job }} still uses its previous configuration: the web application says why',
    runbook: 'runbook-server#a-reload-has-failed',
  },
  {
    name: 'RuleFailing',
    group: 'monitoring',
    expr: 'increase(prometheus_rule_evaluation_failures_total[5m]) > 0',
    forMs: 15 * minuteMs,
    severity: 'warning',
    summary: 'A rule in {{ $labels.rule_group }} fails, so its alerts cannot fire',
    runbook: 'runbook-server#a-rule-fails',
  },
  {
    name: 'RetentionRulesHeld',
    group: 'monitoring',
    expr: 'max without (reason) (max_over_time(promhive_retention_rules_held[15m])) == 1',
    forMs: 2 * dayMs,
    severity: 'warning',
    summary: 'Retention rules on {{ $labels.instance }} have been held for two days: the page Storage says why',
    runbook: 'runbook-server#retention-rules-are-held',
  },
]
