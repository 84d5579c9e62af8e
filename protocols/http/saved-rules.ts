// Rule groups that have no file, for the web application: those that were saved by API, and the built-in ones.

/** The `file` of a group of built-in rules. */
export const builtInFile = 'built-in'

/**
 * Together with the group's name, this identifies a saved group. `tenant` is '' for none; `version` is the ETag,
 * without quotes.
 */
export type SavedGroupAddress = Readonly<{ tenant: string; namespace: string; version: string }>

/** An item of /api/promhive/saved_rules. */
export type SavedGroupData = SavedGroupAddress &
  Readonly<{
    name: string
    /** Why the group is not evaluated; '' if it is. */
    problem: string
    /** Describes another current version, which a partitioned node has saved; '' if there is none. */
    conflict: string
  }>

/** The response to saving a single rule: the new version of its group, and its position there, from 0. */
export type SavedRuleData = Readonly<{ version: string; index: number }>
