// Directories in which tests add checks: as this release's `init` writes them, as 0.10 did, and as Prometheus has them.
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import { add, remove } from '../../../src/cli/add/add.ts'
import { list } from '../../../src/cli/add/list.ts'
import { printRules } from '../../../src/cli/add/rules.ts'
import { nodeConfigFiles } from '../../../src/server/prometheus/config-files.ts'
import { temporaryDirectory } from '../processes.ts'

/** The parts of what `init --down-after=2m` wrote in the releases 0.4 to 0.10 that concern sites. */
export const olderInit = {
  'prometheus.yml': `rule_files:
  - rules/*.yml

scrape_configs:
  # Exporters from "promhive add HOST". Their files set the label "job".
  - job_name: machines
    file_sd_configs:
      - files: [targets/machines/*.yml]

  - job_name: sites
    metrics_path: /probe
    params: { module: [http_2xx] }
    file_sd_configs:
      - files: [targets/sites/*.yml]
    relabel_configs:
      - { source_labels: [__address__], target_label: __param_target }
      - { target_label: __address__, replacement: '127.0.0.1:1' }
`,
  'rules/sites.yml': `groups:
  - name: sites
    rules:
      - alert: SiteDown
        expr: probe_http_status_code and probe_success == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} is down: {{ if $value }}HTTP status {{ $value }}{{ else }}no response, or an invalid certificate{{ end }}'

      - alert: CertificateExpiresSoon
        expr: floor((last_over_time(probe_ssl_earliest_cert_expiry[1d]) - time()) / 86400) < 14 and up
`,
  'targets/machines/.keep': '',
  'targets/sites/.keep': '',
}

export function installationWith(files: Readonly<Record<string, string>>) {
  const { path: directory, remove: removeDirectory } = temporaryDirectory()
  onTestFinished(removeDirectory)
  const at = (name: string): string => join(directory, name)
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(at(name)), { recursive: true })
    writeFileSync(at(name), text)
  }
  for (const [name, text] of Object.entries(files)) write(name, text)

  const outputOf = async (command: (io: object) => Promise<void>): Promise<string> => {
    const lines: string[] = []
    const print = (line: string): void => void lines.push(line)
    await command({ ...nodeConfigFiles, print, printError: print })
    return lines.join('\n')
  }
  const read = (name: string): string => readFileSync(at(name), 'utf8')
  return {
    directory,
    at,
    read,
    write,
    add: (target: string, flags = {}) => outputOf((io) => add(target, { directory, force: true, ...flags }, io)),
    remove: (target: string) => outputOf((io) => remove(target, directory, io)),
    list: () => outputOf((io) => list(directory, io)),
    rules: (...names: string[]) => outputOf(async (io) => printRules(names, directory, io)),
    /** The text of each file, and null for each directory. */
    snapshot: (): Record<string, string | null> =>
      Object.fromEntries(
        readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => [
          name,
          statSync(at(name)).isFile() ? read(name) : null,
        ]),
      ),
  }
}
