// The values of the label `instance` that a configuration's own targets have, and the matchers that select them.
import type { ConfigFiles } from '../../config/config-files.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { escapeRegex } from '../../core/base/escapes.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { labelValue } from '../../core/model/labels.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { parseTargetGroups } from '../../ingest/discovery/target-file.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import { populateTarget } from '../../ingest/scrape/target.ts'

/** `name` is as `promhive list` shows it. `instance` is the label of its alerts, which relabelling may have changed. */
export type KnownTarget = Readonly<{ name: string; instance: string; team: string }>

/** The static targets, and those in the files that can be read. */
export function knownTargets(jobs: readonly ScrapeJob[], files: ConfigFiles): KnownTarget[] {
  const groupsIn = (file: string): TargetGroup[] =>
    unlessUnusable(() => parseTargetGroups(files.readFile(file), /\.json$/i.test(file) ? 'json' : 'yaml', String)) ?? []

  return jobs.flatMap(({ discovery, options }) => {
    const groups = discovery.flatMap((section) => {
      if (section.kind === 'static') return section.groups
      return section.kind === 'file' ? section.files.flatMap((pattern) => files.glob(pattern)).flatMap(groupsIn) : []
    })
    const relabeling = compileRelabel(options.relabelRules)
    return groups.flatMap(({ targets, labels }) =>
      targets.map((target) => {
        const name = labelValue(labels, 'instance') || labelValue(target, '__address__')
        const populated = populateTarget(options, relabeling, target, labels)
        const instance = 'target' in populated ? labelValue(populated.target.allLabels, 'instance') : name
        const team = 'target' in populated ? labelValue(populated.target.allLabels, teamLabel) : ''
        return { name: redactUrl(name), instance, team }
      }),
    )
  })
}

/** Checks of a machine's ports, and of the machine itself, are named by their URL. */
const checkScheme = '((tcp|tls|ping)://)?'
const optionalPort = '(:[0-9]+)?'
const machinePattern = new RegExp(`^${checkScheme}(?<machine>[^:/]+|\\[.*\\])${optionalPort}$`)

/** The name without a port and without the scheme of a check. The URL of a site stays as it is. */
export const machineOf = (name: string): string => machinePattern.exec(name)?.groups?.['machine'] ?? name

/** What `--for` makes of a name: a machine with all its ports and checks, or else the one site or check of a URL. */
export const subjectOf = (name: string): string => (name.includes('://') ? name : machineOf(name))

/** The targets of a subject. */
export const targetsOf = (subject: string, targets: readonly KnownTarget[]): KnownTarget[] =>
  targets.filter(({ name, instance }) => [name, instance, machineOf(name), machineOf(instance)].includes(subject))

/** A matcher for the alerts of a subject. For a machine, it also matches ports that are added later. */
export function matcherOf(subject: string, targets: readonly KnownTarget[]): string {
  const instances = targets.length === 0 ? [subject] : targets.map(({ instance }) => instance)
  const patterns = instances.map((instance) =>
    subject.includes('://') ? literal(instance) : checkScheme + literal(machineOf(instance)) + optionalPort,
  )
  return `instance=~${JSON.stringify([...new Set(patterns)].join('|'))}`
}

/** `[.]` is easier to read than a dot after two backslashes. */
const literal = (text: string): string => escapeRegex(text).replaceAll('\\.', '[.]')
