// The rule groups that were saved by API, each a document named `‹namespace›/‹group›`. A group was valid when it was
// saved, but flags and files may have changed since. An invalid group is left out and reported, and affects no other.
import type { SavedGroupData } from '../../../protocols/http/saved-rules.ts'
import type { Logger } from '../../core/base/logger.ts'
import { SliceQueue, type SliceClock } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
import { parseRuleGroup, type ParsedGroup, type RuleChecks } from '../../config/rule-files.ts'
import { splitName } from '../../config/saved/kinds.ts'
import type { DocumentChange, DocumentStore, SavedDocument } from '../../config/saved/store.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { Dump } from '../../core/schema/dump.ts'
import { printProblem } from '../../core/schema/problem.ts'

export type SavedGroup = Readonly<{
  /** What the API lists about the group. */
  data: SavedGroupData
  /** What is evaluated; null if there is a problem. */
  group: RuleGroup | null
  /** The form for printing the group as YAML; null if its text cannot be read at all. */
  printed: Dump
}>

/** A text, and the result of parsing it under these checks. */
export type CheckedGroup = ParsedGroup & Readonly<{ text: string; checks: RuleChecks }>

export class SavedGroups {
  readonly store: DocumentStore
  readonly #slices: SliceQueue
  readonly #logger: Logger
  #checks: RuleChecks
  /** The label whose values are the tenants; '' if there are none. */
  #scopeLabel = ''
  #parsed = new WeakMap<SavedDocument, Promise<SavedGroup>>()
  /** The groups that are being saved, by their text, so that they are not parsed again as documents. */
  readonly #saving = new Map<string, CheckedGroup>()

  constructor(store: DocumentStore, checks: RuleChecks, clock: SliceClock, logger: Logger) {
    this.store = store
    this.#checks = checks
    this.#slices = new SliceQueue(clock)
    this.#logger = logger
  }

  /** Takes the current settings. If they have changed, all groups are parsed again when they are next listed. */
  configure(nameValidation: NonNullable<RuleChecks['nameValidation']>, scopeLabel: string): void {
    if (nameValidation === this.#checks.nameValidation && scopeLabel === this.#scopeLabel) return
    this.#checks = { ...this.#checks, nameValidation }
    this.#scopeLabel = scopeLabel
    this.#parsed = new WeakMap()
  }

  /** Runs work in time slices, because a group may be long. Rejects with UNAVAILABLE after `stop`. */
  inSlices<T>(steps: Steps<T>): Promise<T> {
    return this.#slices.run(steps)
  }

  stop(): void {
    this.#slices.stop()
  }

  /** Parses a text that is to be saved. @param owner the label set that names the tenant; empty for none. */
  async check(text: string, owner: Labels): Promise<CheckedGroup> {
    const checks = this.#checks
    const fileNameInProblems = 'group'
    const parsed = await this.inSlices(parseRuleGroup(text, fileNameInProblems, { ...checks, owner }))
    return { ...parsed, text, checks }
  }

  /** Like `store.change`. @param edit returns a group without problems, or null to delete it. */
  async change(
    change: Omit<DocumentChange, 'edit'>,
    edit: (current: string | null) => Promise<CheckedGroup | null>,
  ): Promise<string> {
    let newText: string | null = null
    const editAndRemember = async (current: string | null): Promise<string | null> => {
      const checked = await edit(current)
      if (checked !== null) {
        newText = checked.text
        this.#saving.set(newText, checked)
      }
      return newText
    }

    try {
      const version = await this.store.change({ ...change, edit: editAndRemember })
      // Cache the document's group while `#saving` still has the parsed text
      const document = this.store.get(change)
      if (document !== null) await this.#cachedGroup(document)
      return version
    } finally {
      if (newText !== null) this.#saving.delete(newText)
    }
  }

  /** An unchanged group stays the same object. @param tenant '' for the groups of no tenant; default: all groups. */
  list(tenant?: string): Promise<readonly SavedGroup[]> {
    return Promise.all(this.store.list(tenant).map((document) => this.#cachedGroup(document)))
  }

  #cachedGroup(document: SavedDocument): Promise<SavedGroup> {
    if (!this.#parsed.has(document)) this.#parsed.set(document, this.#parse(document))
    return this.#parsed.get(document)!
  }

  async #parse(document: SavedDocument): Promise<SavedGroup> {
    const { owner: tenant, text, version, conflict = '' } = document
    const [namespace = '', name = ''] = splitName(document.name)
    const saved = { tenant, namespace, version }

    const checks = this.#checks
    const scopeLabel = this.#scopeLabel
    const checked = this.#saving.get(text)
    const isAlreadyParsed = checked?.checks === checks
    const { group, printed, problems } = isAlreadyParsed
      ? checked
      : await this.inSlices(parseRuleGroup(text, name, checks))

    // In the API, '' means that a group has no problem
    let problem = ''
    if (tenant !== '' && scopeLabel === '') problem = 'it belongs to a tenant, but --web.access.file has no scope_label'
    else if (problems.length > 0) problem = printProblem(problems[0]!)
    const data = { ...saved, name, problem, conflict }
    if (group === null || problem !== '') {
      this.#logger.error({ tenant, namespace, group: name, err: problem }, 'A saved rule group is not evaluated')
      return { data, printed, group: null }
    }

    // The group gets a virtual file name. It must have no slash, because nodes identify a file by its base name
    const file = ['saved', tenant, namespace].map((part) => part.replace(/[%/:;]/g, encodeURIComponent)).join(':')
    // `isLimited` makes series limits apply to the results of a tenant's rules
    const tenantFields = tenant === '' ? {} : { owner: [scopeLabel, tenant], isLimited: true }
    return { data, printed, group: { ...group, name, file, saved, ...tenantFields } }
  }
}
