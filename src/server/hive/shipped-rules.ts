// The path of the rule file with Promhive's own alerts about a hive. Both this source file and the built bundle that
// contains it are three folders deep, so the same relative path works for both.
import { fileURLToPath } from 'node:url'

export const hiveRulesFile = fileURLToPath(new URL('../../../examples/hive-rules.yml', import.meta.url))
