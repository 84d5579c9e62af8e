// A scrape pool with its targets.
import { CalendarCheck, ChartLine, Copy, Ellipsis, ExternalLink, Funnel, Radar } from 'lucide'
import type { TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { copyText } from '../../browser/copy.ts'
import { Button } from '../../design/button.tsx'
import { Labels, Long } from '../../design/labels.tsx'
import { List } from '../../design/list.tsx'
import { Menu, MenuItem, MenuRule } from '../../design/menu.tsx'
import { Notice, Problem } from '../../design/notice.tsx'
import { State } from '../../design/state.tsx'
import { CardNote, FoldCard, useFirst } from '../../parts/fold-card.tsx'
import { useOrder } from '../../parts/order-button.tsx'
import { OrderItems, PausedBadge } from '../../parts/order-items.tsx'
import { ShareBar, type Share } from '../../parts/share-bar.tsx'
import { CopyButton } from '../../parts/copy-button.tsx'
import { formOf } from '../../server/api.ts'
import { isTenant } from '../../server/caller.ts'
import { useFlags } from '../../server/flags.ts'
import { agoText, countText, durationText, queryLink, seriesText, webLink } from '../../text.ts'
import { nounFor, siteLevels, type Site } from '../overview/site-rows.ts'
import { targetHint } from './target-hint.ts'
import { healthKinds, withoutUrl } from './target-status.ts'
import styles from './targets.module.css'

type Counts = TargetsOverview['counts']
type Pool = TargetsOverview['pools'][number]
type Target = Pool['targets'][number]

export const sizeOf = ({ up, down, unknown }: Counts): number => up + down + unknown
export const healthShares = ({ up, down, unknown }: Counts): readonly Share[] => [
  ['good', up],
  ['off', unknown],
  ['bad', down],
]

const initialRowCount = 20
const rowsPerClick = 200

const menuProps = { button: { kind: 'plain', isSmall: true, icon: Ellipsis }, align: 'end' } as const

type Props = Readonly<{
  pool: Pool
  /** The checks and blackbox probes that fail, in all pools. */
  downSites: readonly Site[]
  /** False if a filter leaves the targets of some states out of the counts. */
  hasAllStates: boolean
  /** Whether the card is unfolded by default. */
  opens: boolean
  /** Null if the page shows only this pool. */
  showAlone: (() => void) | null
  /** Called after a scrape or pause that the user requested; null if the user may not request one. */
  ordered: (() => void) | null
}>

export function PoolCard({ pool, downSites, hasAllStates, opens, showAlone, ordered }: Props) {
  const { name, up, down, unknown, targets } = pool
  const [shown, showMoreButton] = useFirst(targets, initialRowCount, rowsPerClick)
  // The server counts all targets of a pool, but may list only some
  const unlistedCount = sizeOf(pool) - targets.length

  const downSitesByInstance = Map.groupBy(downSites, (site) => site.name)
  const downSiteOf = ({ labels }: Target): Site | undefined => {
    const candidates = downSitesByInstance.get(labels['instance'] ?? '') ?? []
    return candidates.find((site) => Object.keys(labels).every((key) => labels[key] === site.labels[key]))
  }

  return (
    <FoldCard
      title={name}
      opens={opens}
      aside={
        <>
          {down > 0 && (
            <State of="bad" isBadge>
              {countText(down)} down
            </State>
          )}
          {unknown > 0 && (
            <State of="off" isBadge>
              {countText(unknown)} unknown
            </State>
          )}
        </>
      }
      figures={
        hasAllStates && (
          <>
            {countText(up)} of {countText(sizeOf(pool))} up
            <ShareBar shares={healthShares(pool)} />
          </>
        )
      }
      actions={
        <Menu label={`Actions for the pool ${name}`} {...menuProps}>
          {(close) => (
            <>
              {showAlone !== null && (
                <MenuItem
                  icon={Funnel}
                  onClick={() => {
                    close()
                    showAlone()
                  }}
                >
                  Show only this pool
                </MenuItem>
              )}
              <MenuItem icon={Radar} href={`service-discovery?${formOf({ pool: name }).toString()}`}>
                Service discovery
              </MenuItem>
            </>
          )}
        </Menu>
      }
    >
      {() => (
        <>
          <List>
            {shown.map((target) => (
              <TargetRow
                key={target.scrapeUrl + JSON.stringify(target.labels)}
                pool={name}
                target={target}
                downSite={downSiteOf(target)}
                ordered={ordered}
              />
            ))}
          </List>
          {showMoreButton !== null ? (
            <CardNote>
              {showMoreButton} {countText(shown.length)} of {countText(sizeOf(pool))} targets are shown.
            </CardNote>
          ) : (
            unlistedCount > 0 && (
              <CardNote>
                {showAlone !== null && (
                  <Button isSmall onClick={showAlone}>
                    Show only this pool
                  </Button>
                )}
                {countText(unlistedCount)} more: filter to see them.
              </CardNote>
            )
          )}
        </>
      )}
    </FoldCard>
  )
}

type RowProps = Readonly<{ pool: string; target: Target; downSite: Site | undefined }> & Pick<Props, 'ordered'>

/** The series `up` of a probe is 1 even while the probe fails. */
const checksQuery = (labels: Target['labels']): string =>
  `${seriesText({ ...labels, __name__: 'probe_success' })} or ${seriesText({ ...labels, __name__: 'up' })}`

function stateTextOf({ health, probe }: Target, downSite: Site | undefined): string {
  if (probe === 'notRun') return 'not checked'
  // The row of a site may show the URL of a blackbox exporter, which is not what is down
  return probe === 'failed' && downSite !== undefined && nounFor([downSite]) === 'site' ? 'site down' : health
}

/** In a hive, `target.ownerReason` says which node scrapes the target and why, if the choice is unusual. */
function TargetRow({ pool, target, downSite, ordered }: RowProps) {
  const { scrapeUrl, labels, health, probe, lastScrape, lastScrapeDuration, lastError, pausedUntil } = target
  const { isUnderWay, problem, send } = useOrder(() => ordered?.())
  const storesSamples = useFlags()?.['agent'] !== 'true'
  const targetParameters = { scrapePool: pool, scrapeUrl }
  const state = probe === 'notRun' ? siteLevels['not checked'] : healthKinds[health]
  const error = withoutUrl(lastError) || (probe === 'failed' ? (downSite?.cause ?? '') : '')
  const hasFailedScrape = health === 'down' && probe === undefined
  const hint = hasFailedScrape && !isTenant ? targetHint(scrapeUrl, lastError) : null
  return (
    <li class={styles.target} data-state={state}>
      <span>
        <State of={state} isBadge>
          {stateTextOf(target, downSite)}
        </State>
      </span>
      <span class={styles.endpoint}>
        <code class="name">
          <Long text={scrapeUrl} />
        </code>{' '}
        <PausedBadge until={pausedUntil} />
      </span>
      <span class={styles.labels}>
        <Labels labels={labels} without={labels['job'] === pool ? ['job'] : []} />
      </span>
      <span class={styles.times}>
        <span title="Last scrape">{isUnderWay ? 'working …' : agoText(lastScrape)}</span>
        <span>{Date.parse(lastScrape) > 0 && `took ${durationText(lastScrapeDuration * 1000)}`}</span>
      </span>
      <span class={styles.menu}>
        <Menu label={`Actions for ${labels['instance'] ?? scrapeUrl}`} {...menuProps}>
          {(close) => (
            <>
              {storesSamples && (
                <>
                  <MenuItem icon={ChartLine} href={queryLink(checksQuery(labels))}>
                    Graph up and down
                  </MenuItem>
                  <MenuItem
                    icon={CalendarCheck}
                    href={`availability?${formOf({ search: labels['instance'] ?? '' }).toString()}`}
                  >
                    Availability
                  </MenuItem>
                </>
              )}
              {webLink(scrapeUrl) !== null && (
                <MenuItem
                  icon={ExternalLink}
                  href={scrapeUrl}
                  target="_blank"
                  rel="noopener noreferrer"
                  onClick={close}
                >
                  Open endpoint
                </MenuItem>
              )}
              <MenuItem
                icon={Copy}
                onClick={() => {
                  close()
                  void copyText(scrapeUrl)
                }}
              >
                Copy URL
              </MenuItem>
              <MenuItem
                icon={Radar}
                href={`service-discovery?${formOf({ pool, search: labels['instance'] ?? '' }).toString()}`}
              >
                Discovered labels
              </MenuItem>
              {ordered !== null && (
                <>
                  <MenuRule />
                  <OrderItems
                    runText="Scrape now"
                    run={() => send('api/promhive/targets/scrape', targetParameters)}
                    pause={(duration) => send('api/promhive/targets/pause', { ...targetParameters, duration })}
                    isPaused={pausedUntil !== undefined}
                    close={close}
                  />
                </>
              )}
            </>
          )}
        </Menu>
      </span>
      {target.ownerReason !== undefined && <div class={styles.owner}>{target.ownerReason}</div>}
      {(error !== '' || problem !== '') && (
        <div class={styles.error}>
          <Long text={error} />
          {hint !== null && (
            <Notice kind="info">
              {hint.text} <code>{hint.command}</code> <CopyButton text={hint.command} label="Copy the command" />
            </Notice>
          )}
          <Problem text={problem} />
        </div>
      )}
    </li>
  )
}
