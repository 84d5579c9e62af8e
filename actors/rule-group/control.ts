// The bus channel over which a node receives its rule groups.
import type { RuleManagerOptions } from '../../src/alerting/rules/options.ts'
import { channel } from '../../protocols/bus/control.ts'

/** Replaces all rule groups of a node. The response is sent when replaced and removed groups have stopped. */
export const assignGroups = channel<RuleManagerOptions, null>('rules.assign')
