// The machines and checks that were added here or by `promhive add`, with buttons that change and remove them.
import { Pencil, Trash2 } from 'lucide'
import { useState } from 'preact/hooks'
import type { AddedTarget, AddedTargets } from '../../../../../protocols/http/targets/added-targets.ts'
import { flagOf, settingNames } from '../../../../../protocols/http/targets/target-settings.ts'
import type { TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { Button } from '../../design/button.tsx'
import { List } from '../../design/list.tsx'
import { Notice, Problem } from '../../design/notice.tsx'
import { State, type StateKind } from '../../design/state.tsx'
import { useFirst } from '../../parts/fold-card.tsx'
import { Section } from '../../parts/load-boundary.tsx'
import { Sure } from '../../parts/sure.tsx'
import type { LoadedApi } from '../../server/load.ts'
import { matches } from '../../text.ts'
import { siteLevels, type Site } from '../overview/site-rows.ts'
import { useChange } from '../rules/use-change.ts'
import styles from './added-targets.module.css'
import { removeTarget } from './target-form.ts'
import { healthKinds, withoutUrl } from './target-status.ts'

const initialRowCount = 20
const rowsPerClick = 200

type Status = Readonly<{ level: StateKind; text: string; cause: string }>
type ScrapedTarget = TargetsOverview['pools'][number]['targets'][number]

type Props = Readonly<{
  loaded: LoadedApi<AddedTargets>
  search: string
  /** These two have the states. */
  sites: readonly Site[]
  pools: TargetsOverview['pools']
  edit: (target: AddedTarget) => void
}>

export function AddedTargetList({ loaded, search, sites, pools, edit }: Props) {
  const [toRemove, setToRemove] = useState<AddedTarget | null>(null)
  const { problem, run } = useChange()
  const { targets = [], readOnlyReason = null } = loaded.answer?.data ?? {}

  const sitesByName = new Map(sites.map((site) => [site.name, site]))
  const scraped = new Map(pools.flatMap((pool) => pool.targets).map((target) => [target.labels['instance'], target]))
  const rows = targets
    .map((target) => ({
      target,
      status: statusOf(target, sitesByName.get(target.instance), scraped.get(target.instance)),
    }))
    .filter(({ target, status }) => matches(search, `${target.instance} ${describe(target)} ${status?.cause ?? ''}`))
  const rank = (status: Status | null): number => (status?.cause ? 0 : 1)
  rows.sort((a, b) => rank(a.status) - rank(b.status) || a.target.instance.localeCompare(b.target.instance))
  const [shownRows, showMoreButton] = useFirst(rows, initialRowCount, rowsPerClick)

  const remove = async (target: AddedTarget): Promise<void> => void (await removeTarget(target).finally(loaded.again))

  const hasNothingToShow = rows.length === 0 && readOnlyReason === null && problem === '' && loaded.problem === ''
  if (hasNothingToShow) return null
  return (
    <Section title="Added targets" of={[loaded]}>
      {readOnlyReason !== null && <Notice>Targets cannot be added or changed here. {readOnlyReason}</Notice>}
      <Problem text={problem} />
      {rows.length > 0 && (
        <List class={styles.list}>
          {shownRows.map(({ target, status }) => (
            <li key={target.id} data-state={status?.level}>
              <span>{status !== null && <State of={status.level} isBadge children={status.text} />}</span>
              <span class={styles.about}>
                <b>{target.instance}</b> <span class="quiet">{describe(target)}</span>
                {status?.cause && <span class={styles.cause}>{status.cause}</span>}
              </span>
              {readOnlyReason === null && (
                <span class={styles.actions}>
                  <Button kind="plain" icon={Pencil} label={`Change ${target.instance}`} onClick={() => edit(target)} />
                  <Button
                    kind="plain"
                    icon={Trash2}
                    label={`Remove ${target.instance}`}
                    onClick={() => setToRemove(target)}
                  />
                </span>
              )}
            </li>
          ))}
        </List>
      )}
      {showMoreButton !== null && <p>{showMoreButton}</p>}
      {toRemove !== null && (
        <Sure action="Remove" act={() => run(() => remove(toRemove))} close={() => setToRemove(null)}>
          {toRemove.instance} will no longer be monitored. Its samples are kept.
        </Sure>
      )}
    </Section>
  )
}

/** Null if it is unknown: an exporter is too new, or is one of many that the server's summary leaves out. */
function statusOf({ kind }: AddedTarget, site: Site | undefined, scraped: ScrapedTarget | undefined): Status | null {
  // The error of a check has more details than its cause
  const error = withoutUrl(scraped?.lastError ?? '')
  const hasFailedScrape = scraped?.health === 'down' && scraped.probe === undefined
  if (kind === 'exporter' || hasFailedScrape)
    return scraped === undefined ? null : { level: healthKinds[scraped.health], text: scraped.health, cause: error }

  if (site === undefined) return { level: 'off', text: 'no data', cause: '' }
  return { level: siteLevels[site.state], text: site.state, cause: site.cause && (error || site.cause) }
}

/** The settings that the name does not show. */
function describe({ instance, node, settings }: AddedTarget): string {
  const { target, job, team, keyword, status, insecure, every, schedule, timezone, grace } = settings
  const parts = [
    target !== instance && target,
    node !== null && `on ${node}`,
    job,
    team && `team ${team}`,
    keyword && `contains “${keyword}”`,
    status && `status ${status}`,
    insecure && 'any certificate',
    every && `every ${every}`,
    schedule && `at ${schedule}`,
    timezone,
    grace && `grace ${grace}`,
    ...settingNames.map((name) => settings[name] && `${flagOf(name)} ${settings[name]}`),
  ]
  return parts.filter(Boolean).join(', ')
}
