// The path of the alerts about a hive. This module is three folders deep, like the bundle that it becomes a part of, so
// the relative path is right in both.
import { fileURLToPath } from 'node:url'

export const hiveRulesFile = fileURLToPath(new URL('../../../examples/hive-rules.yml', import.meta.url))
