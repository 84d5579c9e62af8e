// The rule groups that were saved by API, each a document named `‹namespace›/‹group›`. A group was valid when it was saved, but flags and
// files may have changed since. It is then left out and reported, and affects no other.
import type { SavedGroupData } from '../../../protocols/http/saved-rules.ts'
import type { Logger } from '../../base/logger.ts'
import { parseRuleGroup, type RuleChecks } from '../../config/rule-files.ts'
import { splitName } from '../../documents/kinds.ts'
import type { DocumentStore, SavedDocument } from '../../documents/store.ts'
import type { RuleGroup } from '../../rules/options.ts'
import type { Dump } from '../../schema/dump.ts'
import { printProblem } from '../../schema/problem.ts'

/** `group` is null if there is a problem. `printed` is null if the text cannot be read at all. */
export type SavedGroup = Readonly<{ data: SavedGroupData; group: RuleGroup | null; printed: Dump }>

export class SavedGroups {
  readonly store: DocumentStore
  readonly #logger: Logger
  #checks: RuleChecks
  #scopeLabel = ''
  #parsed = new WeakMap<SavedDocument, SavedGroup>()

  constructor(store: DocumentStore, checks: RuleChecks, logger: Logger) {
    this.store = store
    this.#checks = checks
    this.#logger = logger
  }

  get checks(): RuleChecks {
    return this.#checks
  }

  configure(nameValidation: NonNullable<RuleChecks['nameValidation']>, scopeLabel: string): void {
    if (nameValidation === this.#checks.nameValidation && scopeLabel === this.#scopeLabel) return
    this.#checks = { ...this.#checks, nameValidation }
    this.#scopeLabel = scopeLabel
    this.#parsed = new WeakMap()
  }

  /** An unchanged group stays the same object. @param tenant '' for the groups of no tenant; default: all groups. */
  list(tenant?: string): readonly SavedGroup[] {
    return this.store.list(tenant).map((document) => {
      if (!this.#parsed.has(document)) this.#parsed.set(document, this.#parse(document))
      return this.#parsed.get(document)!
    })
  }

  #parse(document: SavedDocument): SavedGroup {
    const { owner: tenant, text, version, conflict = '' } = document
    const [namespace = '', name = ''] = splitName(document.name)
    const saved = { tenant, namespace, version }
    const { group, printed, problems } = parseRuleGroup(text, name, this.#checks)
    const lacksLabel = tenant !== '' && this.#scopeLabel === ''
    const problem = lacksLabel
      ? 'it belongs to a tenant, but --web.access.file has no scope_label'
      : problems.slice(0, 1).map(printProblem).join()
    const data = { ...saved, name, problem, conflict }
    if (group === null || problem !== '') {
      this.#logger.error({ tenant, namespace, group: name, err: problem }, 'A saved rule group is not evaluated')
      return { data, printed, group: null }
    }
    // Without a slash, because the nodes of a hive identify a file by its base name
    const file = ['saved', tenant, namespace].map((part) => part.replace(/[%/:;]/g, encodeURIComponent)).join(':')
    return {
      data,
      printed,
      group: { ...group, name, file, saved, ...(tenant !== '' && { owner: [this.#scopeLabel, tenant], isLimited: true }) },
    }
  }
}
