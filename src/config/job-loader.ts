// Collects the jobs of prometheus.yml and of its scrape_config_files, for one load. It takes over those of the previous
// load that have the same text in the same file. That is right only if the `global` section and the environment
// variables are the same too, which the caller must check.
import { freezeDeep } from '../core/base/freeze.ts'
import type { Secret } from '../core/base/secret.ts'
import type { Steps } from '../core/base/steps.ts'
import { quote } from '../core/model/labels.ts'
import { printYamlSteps } from '../core/schema/dump.ts'
import type { Reader } from '../core/schema/schema.ts'
import { parseYamlSteps, type YamlTree } from '../core/yaml/tree.ts'
import type { GlobalDefaults } from './global-config.ts'
import { finishScrapeConfig, scrapeConfig, type ScrapeJob, type ScrapeValue } from './scrape-config.ts'

/** `yaml` has the defaults and no secrets. It is an item of a list for a job of the main file, and otherwise a map. */
export type LoadedJob = Readonly<{ job: ScrapeJob; yaml: string }>
/** `byText` holds only what the configuration has anyway, and a digest for each job. */
export type KnownJobs = Readonly<{
  global: GlobalDefaults['value']
  variables: Secret
  byText: ReadonlyMap<string, LoadedJob>
}>

type FileKind = 'main' | 'included'

const keyOf = (file: string, digest: string): string => `${digest}${file}`

export class JobLoader {
  readonly byText = new Map<string, LoadedJob>()
  /** Whether a job was left out of a tree. Problems then have wrong positions. */
  hasReused = false
  readonly #before: KnownJobs['byText']
  /** The file of each job's name, as messages call it. */
  readonly #files = new Map<string, string>()

  constructor(before: KnownJobs['byText'] = new Map()) {
    this.#before = before
  }

  /** Parses a file without the jobs that are known. */
  parse(text: string, file: string): Steps<YamlTree> {
    const has = (digest: string): boolean => {
      const isKnown = this.#before.has(keyOf(file, digest))
      this.hasReused ||= isKnown
      return isKnown
    }
    return parseYamlSteps(text, file, 2, { key: 'scrape_configs', has })
  }

  /** All jobs of a file in their order. @param written those in the tree from `parse`. */
  *finish(written: readonly ScrapeValue[], global: GlobalDefaults, reader: Reader, kind: FileKind): Steps<LoadedJob[]> {
    const keys = reader.tree.itemDigests.map((digest) => keyOf(reader.file, digest))
    const parsed = written.values()
    const jobs: LoadedJob[] = []
    for (;;) {
      const key = keys[jobs.length]
      const known = key === undefined ? undefined : this.#before.get(key)
      const value = known === undefined ? parsed.next().value : undefined
      const loaded = value === undefined ? known : yield* loadJob(value, global, reader, kind)
      if (loaded === undefined) return jobs
      this.#checkName(loaded.job.options.jobName, value ?? {}, reader, kind)
      if (key !== undefined) this.byText.set(key, loaded)
      jobs.push(loaded)
      yield
    }
  }

  #checkName(name: string, written: object, reader: Reader, kind: FileKind): void {
    const first = this.#files.get(name)
    if (first !== undefined && name !== '') {
      const where = kind === 'main' ? '' : `, first found in ${first}`
      reader.problemIn(written, 'job_name', `found multiple scrape configs with job name ${quote(name)}${where}`)
    }
    this.#files.set(name, kind === 'main' ? 'main config file' : quote(reader.file))
  }
}

function* loadJob(written: ScrapeValue, global: GlobalDefaults, reader: Reader, kind: FileKind): Steps<LoadedJob> {
  const { value, job } = finishScrapeConfig(written, global, reader)
  const printed = scrapeConfig.print(value)
  return { job: freezeDeep(job), yaml: yield* printYamlSteps(kind === 'main' ? [printed] : printed) }
}
