// /alert?alertname=…&label=…: everything about one alert: the values of its expression, its notifications, events shortly before it, and
// its occurrences in the last thirty days. The URL contains its labels.
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { AlertingRuleData, RulesData, SeriesData } from '../../../protocols/http/prometheus-responses.ts'
import type { QueryParts } from '../../../protocols/http/query-parts.ts'
import { go, useAddress } from '../navigation/address.ts'
import { alertsSelector, selectorOf } from '../alerts/alerts-of-alertmanager.ts'
import { useNow } from '../server/clock.ts'
import { may } from '../server/caller.ts'
import { setsSilences, useFlags } from '../server/flags.ts'
import { isReliable, useApi } from '../server/load.ts'
import { AlertDashboards } from '../parts/alert-dashboards.tsx'
import { Button, Labels, Problem, State, WebLink } from '../parts/elements.tsx'
import { columnsOf, type Point } from '../graphs/columns.ts'
import { Plot, type Shade } from '../parts/plot.tsx'
import { clockText, durationText, queryLink, shortNumber, sinceText, type LabelSet } from '../text.ts'
import { silenceLink, useAlertmanagers } from '../server/where-alertmanagers-are.ts'
import { Before } from './parts/alert-before.tsx'
import { useUnit } from '../graphs/use-unit.ts'
import { valueText } from '../graphs/values.ts'
import { useLater } from '../navigation/later.ts'
import { ScrapeError, Where } from './parts/alert-where.tsx'
import { useBegins, useLastActive, useStoredLabels } from './parts/alert-since.ts'
import { Occurrences } from './parts/alert-occurrences.tsx'
import { Section } from '../parts/load-boundary.tsx'

const minuteMs = 60_000

export default function AlertPage() {
  const { parameters } = useAddress()
  const labels: LabelSet = Object.fromEntries(parameters)
  const name = labels['alertname'] ?? ''
  const rules = useApi<RulesData>('api/v1/rules', { type: 'alert', 'rule_name[]': name }, 10_000)
  const all = (rules.answer?.data.groups ?? []).flatMap((group) => group.rules).filter((rule) => rule.type === 'alerting')
  // links of an Alertmanager also contain external labels
  const alert = all
    .flatMap(({ alerts }) => alerts ?? [])
    .filter((one) => Object.entries(one.labels).every(([label, value]) => labels[label] === value))
    .sort((a, b) => Object.keys(b.labels).length - Object.keys(a.labels).length)[0]
  const rule = all.find(({ alerts }) => alerts?.some((one) => one === alert)) ?? all[0]
  const hasMore = alert !== undefined && Object.keys(alert.labels).length < Object.keys(labels).length
  useEffect(() => {
    if (hasMore) go('alert', new URLSearchParams(alert.labels), true)
  }, [hasMore])
  const beganAt = useBegins(alert === undefined ? null : selectorOf(alert.labels))
  const stored = useStoredLabels(labels)
  const lastMs = useLastActive(rules.answer === null || alert !== undefined ? null : stored)
  const activeMs = alert === undefined ? lastMs : beganAt(alert.labels, alert.activeAt)
  const now = useNow(30_000)
  const since = (activeMs ?? now) - (alert === undefined ? 60 * minuteMs : 0)
  const unit = useUnit(rule === undefined ? [] : [rule.query])
  if (name === '') return <p class="empty">Choose an alert on the page Alerts.</p>
  return (
    <>
      <div class="bar">
        <h1 class="name">{name}</h1>
        {alert !== undefined ? (
          <State of={alert.state === 'firing' ? 'bad' : 'waiting'}>
            {alert.state} since {sinceText(new Date(since + (alert.state === 'firing' ? (rule?.duration ?? 0) * 1000 : 0)).toISOString())}
          </State>
        ) : (
          isReliable(rules) && (
            <State of={rule?.health === 'ok' ? 'good' : 'off'}>
              not firing now{activeMs !== null && `; it was active until ${sinceText(new Date(activeMs).toISOString())}`}
            </State>
          )
        )}
        {alert !== undefined && <span>value {valueText(Number(alert.value), unit)}</span>}
        <Actions labels={labels} rule={rule} runbook={alert?.annotations['runbook_url']} />
      </div>
      {rule?.health === 'err' && <Problem text={`Its rule is failing: ${rule.lastError}`} />}
      <p>
        <Labels labels={labels} without={['alertname']} />
      </p>
      {['summary', 'description'].map((text) => alert?.annotations[text] !== undefined && <p key={text}>{alert.annotations[text]}</p>)}
      {alert !== undefined && rule !== undefined && /\bup\b/.test(rule.query) && <ScrapeError labels={alert.labels} />}
      {isReliable(rules) && rule === undefined && <p class="empty">No rule has this name any more.</p>}
      {rule !== undefined && <Course unit={unit} rule={rule} labels={stored} sinceMs={since} now={now} />}
      {rule !== undefined && <AlertDashboards expr={rule.query} labels={alert?.labels ?? labels} sinceMs={since} />}
      {alert !== undefined && <Where labels={alert.labels} siblings={all.flatMap(({ alerts }) => alerts ?? [])} />}
      <div class="columns">
        <Section title="Who was notified">
          <Notifications labels={labels} isFiring={alert?.state === 'firing'} />
        </Section>
        {alert !== undefined && (
          <Section title="Shortly before">
            <Before now={now} sinceMs={since} labels={labels} />
          </Section>
        )}
      </div>
      <Section title="The last 30 days">
        <Occurrences now={now} labels={stored} isFiring={alert?.state === 'firing'} />
      </Section>
    </>
  )
}

function Actions({ labels, rule, runbook }: { labels: LabelSet; rule: AlertingRuleData | undefined; runbook: string | undefined }) {
  const alertmanagers = useAlertmanagers() ?? []
  const isOwn = setsSilences(useFlags())
  const [isOpen, setOpen] = useState(false)
  const SilenceDialog = useLater(isOpen, async () => (await import('./parts/silence-dialog.tsx')).SilenceDialog)
  return (
    <span class="links push">
      {isOwn && <Button onClick={() => setOpen(true)}>Silence</Button>}
      {isOpen && SilenceDialog !== null && <SilenceDialog labels={labels} close={() => setOpen(false)} />}
      {!isOwn && may('silence') && alertmanagers[0] !== undefined && (
        <a class="button" href={silenceLink(alertmanagers[0], labels)} rel="noopener noreferrer">
          Silence
        </a>
      )}
      <WebLink to={runbook} style="button">
        Runbook
      </WebLink>
      {rule !== undefined && (
        <a class="button" href={queryLink(rule.query)}>
          Query
        </a>
      )}
    </span>
  )
}

/** A graph of the expression's value and the threshold it is compared with, and of the times when the alert was pending or firing. */
function Course({
  rule,
  labels,
  sinceMs,
  unit,
  now,
}: {
  rule: AlertingRuleData
  labels: LabelSet
  sinceMs: number
  unit: string
  now: number
}) {
  const parts = useApi<QueryParts>('api/promhive/query_parts', { query: rule.query }).answer?.data
  const { startMs, endMs, stepMs } = useMemo(() => {
    const from = sinceMs - Math.max(30 * minuteMs, (now - sinceMs) / 3)
    const step = Math.max(5_000, Math.ceil((now - from) / 250 / 1000) * 1000)
    return { startMs: Math.floor(from / step) * step, endMs: Math.floor(now / step) * step, stepMs: step }
  }, [sinceMs, now])
  const range = { start: String(startMs / 1000), end: String(endMs / 1000), step: String(stepMs / 1000) }
  const comparison = parts?.comparison ?? null
  const text = comparison?.text ?? rule.query
  const lines = useApi<SeriesData>(parts === undefined ? '' : 'api/v1/query_range', { query: text, limit: '1000' }, 0, range)
  const states = useApi<SeriesData>('api/v1/query_range', { query: alertsSelector(labels) }, 0, range).answer?.data.result
  const all = lines.answer?.data.result ?? []
  // the rule's own labels are missing in the series
  const own = all.filter(({ metric }) =>
    Object.entries(metric).every(([label, value]) => label === '__name__' || label in rule.labels || labels[label] === value),
  )
  const shown = (own.length > 0 ? own : all).slice(0, 20)
  const data = useMemo(() => columnsOf(shown.map(({ values }) => values ?? []), startMs, endMs, stepMs), [lines.answer, startMs]) // prettier-ignore
  const shades = useMemo(
    () => (states ?? []).flatMap(({ metric, values }) => spansOf(values ?? [], stepMs, metric['alertstate'])),
    [states],
  )
  return (
    <section class="panel">
      <p class="line">
        <code class="name">{text}</code>
        {comparison !== null && (
          <span class="quiet">
            {' '}
            fires where it is {comparison.operator} {shortNumber(comparison.threshold)}
            {rule.duration > 0 && ` for ${durationText(rule.duration * 1000)}`}
          </span>
        )}
      </p>
      <Plot
        data={data}
        startMs={startMs}
        endMs={endMs}
        heightPx={220}
        threshold={comparison?.threshold ?? null}
        shades={shades}
        unit={unit}
        label={`The expression of the alert since ${clockText(startMs)}`}
      />
      <p class="quiet">
        <i class="shade waiting" /> pending <i class="shade bad" /> firing
        {shown.length > 1 && ` – ${shown.length} series`}
        {lines.answer !== null && all.length === 0 && ' – the expression has no values in this time'}
      </p>
    </section>
  )
}

/** Joins samples without gaps to time ranges. */
function spansOf(values: readonly Point[], stepMs: number, state: string | undefined): Shade[] {
  const spans: { fromMs: number; toMs: number; kind: Shade['kind'] }[] = []
  for (const [seconds] of values) {
    const ms = seconds * 1000
    const last = spans.at(-1)
    if (last !== undefined && ms - last.toMs <= stepMs) last.toMs = ms
    else spans.push({ fromMs: ms, toMs: ms, kind: state === 'firing' ? 'bad' : 'waiting' })
  }
  return spans
}

/** Loaded after the page, whose graph takes most of the bytes that a first load may have. */
function Notifications(props: { labels: LabelSet; isFiring: boolean }) {
  const Loaded = useLater(true, async () => (await import('./parts/alert-notifications.tsx')).AlertNotifications)
  return Loaded && <Loaded {...props} />
}
