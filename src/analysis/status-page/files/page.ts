// The HTML of the status page. It is one file, which loads nothing else and works without its script.
import { availabilityPercent, worstState, type Durations } from '../../../../protocols/http/availability/reports.ts'
import {
  serviceStateTexts,
  type ServiceState,
  type StatusNote,
} from '../../../../protocols/http/availability/status-page.ts'
import { sha256 } from '../../../core/base/digests.ts'
import { printIsoSeconds } from '../../../core/base/time/text.ts'
import {
  overallState,
  type PublicHistory,
  type PublicMaintenance,
  type PublicService,
  type PublicStatus,
} from '../public-status.ts'
import { markup, Markup } from './markup.ts'
import { feedFile, jsonFile } from './names.ts'
import { pageScript } from './page-script.ts'
import { pageStyle } from './page-style.ts'
import { describeDay, describeHistory, headline, printDate, printPeriod, printTime, serviceNames } from './wording.ts'

const hashOf = (source: string): string => `'sha256-${sha256(source).toBase64()}'`

/** It is in the page, because a bucket or another web server sends no such header. */
const contentPolicy = [
  "default-src 'none'",
  "base-uri 'none'",
  "connect-src 'self'",
  'img-src data:',
  `style-src ${hashOf(pageStyle)}`,
  `script-src ${hashOf(pageScript)}`,
].join('; ')

/** A day below this gets a red bar, and one with less downtime an orange one. */
const badDayPercent = 99
const pastNotesShown = 10

/** Each state has a shape of its own, for those who cannot tell the colours apart. */
const iconPaths: Readonly<Record<ServiceState | 'note', string>> = {
  up: 'M7.5 12.5l3 3 6-6.5',
  partial: 'M12 7v6m0 4v.01',
  down: 'M8.5 8.5l7 7m0-7l-7 7',
  maintenance: 'M12 7v5l3.5 2',
  unknown: 'M8 12h8',
  note: 'M12 17v-6m0-4v.01',
}

const icon = (name: keyof typeof iconPaths): Markup =>
  markup`<svg viewBox="0 0 24 24" aria-hidden="true"><circle cx="12" cy="12" r="12"/><path d="${iconPaths[name]}"/></svg>`

const time = (ms: number, { timezone }: PublicStatus): Markup =>
  markup`<time datetime="${printIsoSeconds(ms)}">${printTime(ms, timezone)}</time>`

export function pageHtml(status: PublicStatus): string {
  const { title, link, logo, services, notes, maintenance } = status
  const openNotes = notes.filter(({ endedMs }) => endedMs === null)
  const unendedWindows = maintenance.filter(({ endMs }) => endMs > status.publishedMs)
  const past = pastEntries(status)
  const name = markup`${logo !== '' && markup`<img src="${logo}" alt="">`}${title}`
  return markup`<!doctype html>
    <html lang="en" data-expires="${status.expiresMs}">
    <head>
      <meta charset="utf-8">
      <meta name="viewport" content="width=device-width, initial-scale=1">
      <meta name="color-scheme" content="light dark">
      <meta http-equiv="content-security-policy" content="${contentPolicy}">
      <title>${/status/i.test(title) ? title : `${title} status`}</title>
      <link rel="icon" href="data:,">
      <link rel="alternate" type="application/atom+xml" href="${feedFile}" title="Notes and maintenance">
      <style>${new Markup(pageStyle)}</style>
      <script>${new Markup(pageScript)}</script>
    </head>
    <body>
      <header><h1>${link === '' ? name : markup`<a href="${link}">${name}</a>`}</h1></header>
      <main>
        ${summary(status, openNotes.length > 0)}
        <div class="announcements">
          ${openNotes.map((note) => openNote(note, status))}
          ${unendedWindows.map((window) => maintenanceCard(window, status))}
        </div>
        ${
          services.length > 0 &&
          markup`<section>
            <h2>Services <span aria-hidden="true">A bar for each day, until today</span></h2>
            <ul class="card rows">${services.map((service) => serviceRow(service, status))}</ul>
            <p class="legend" aria-hidden="true">
              <span><i class="up"></i>No outage</span><span><i class="partial"></i>Short outage</span>
              <span><i class="down"></i>Long outage</span><span><i class="maintenance"></i>Maintenance</span>
              <span><i class="unknown"></i>No data</span>
            </p>
          </section>`
        }
        ${
          past.length > 0 &&
          markup`<section>
            <h2>Past notices</h2>
            <ul class="card rows">${past}</ul>
          </section>`
        }
      </main>
      <footer>
        <span>Powered by Promhive</span>
        <span><a href="${feedFile}">Atom feed</a><a href="${jsonFile}">JSON</a></span>
      </footer>
    </body>
    </html>
  `.text
}

/** The style shows one of the two, depending on the page's age. */
function untilExpired(current: Markup, expired: Markup): Markup {
  return markup`<div class="current">${current}</div><div class="expired" hidden>${expired}</div>`
}

function summary(status: PublicStatus, hasOpenNote: boolean): Markup {
  const state = overallState(status)
  const age =
    status.checkedMs === null
      ? markup`Updated ${time(status.publishedMs, status)}`
      : markup`Last checked ${time(status.checkedMs, status)}`
  const banner = (kind: keyof typeof iconPaths, text: string): Markup =>
    markup`<div class="banner ${kind}">${icon(kind)}<div><h2>${text}</h2><p aria-live="off">${age}</p></div></div>`

  // People may know of a problem that no check sees, and the page must not contradict them
  const current =
    state === 'up' && hasOpenNote ? banner('note', 'Please see the notice below') : banner(state, headline(status))
  return markup`<div class="aging" aria-live="polite">${untilExpired(current, banner('unknown', serviceStateTexts.unknown))}</div>
    <noscript><p>If that time is over five minutes ago, the states below are out of date.</p></noscript>`
}

function updateList(note: StatusNote, status: PublicStatus): Markup {
  const items = note.updates.map(({ atMs, text }, index) => {
    const label = atMs === note.endedMs ? 'Resolved' : index === 0 ? 'Posted' : 'Updated'
    return markup`<li><p class="text">${text}</p><p class="detail">${label} ${time(atMs, status)}</p></li>`
  })
  return markup`<ol class="updates">${items.reverse()}</ol>`
}

function heading(kind: string, serviceIds: readonly string[], status: PublicStatus): Markup {
  const names = serviceNames(status, serviceIds)
  return markup`<h2><span class="kind">${kind}</span> ${names}</h2>`
}

function openNote(note: StatusNote, status: PublicStatus): Markup {
  return markup`<article class="card note">${heading('Notice', note.services, status)}${updateList(note, status)}</article>`
}

function maintenanceCard(window: PublicMaintenance, status: PublicStatus): Markup {
  const kind = window.startMs > status.publishedMs ? 'Planned maintenance' : 'Maintenance'
  return markup`<article class="card maintenance">
    ${heading(kind, window.services, status)}
    <p class="text">${window.text}</p>
    <p class="detail">${printPeriod(window.startMs, window.endMs, status.timezone)}</p>
  </article>`
}

/** The notes and maintenance that have ended, the newest first. */
function pastEntries(status: PublicStatus): Markup[] {
  const notes = status.notes.flatMap((note) =>
    note.endedMs === null ? [] : { endMs: note.endedMs, entry: pastNote(note, status) },
  )
  const windows = status.maintenance
    .filter(({ endMs }) => endMs <= status.publishedMs)
    .map((window) => ({ endMs: window.endMs, entry: pastMaintenance(window, status) }))
  return [...notes.slice(0, pastNotesShown), ...windows].sort((a, b) => b.endMs - a.endMs).map(({ entry }) => entry)
}

function pastMaintenance({ services, startMs, endMs, text }: PublicMaintenance, status: PublicStatus): Markup {
  return markup`<li>
    <h3>Maintenance: ${serviceNames(status, services)}</h3>
    <p class="detail">${printPeriod(startMs, endMs, status.timezone)}</p>
    <div class="updates"><p class="text">${text}</p></div>
  </li>`
}

function pastNote(note: StatusNote, status: PublicStatus): Markup {
  const period = printPeriod(note.updates[0]!.atMs, note.endedMs!, status.timezone)
  return markup`<li>
    <h3>${serviceNames(status, note.services) || 'Notice'}</h3>
    <p class="detail">${period}</p>
    ${updateList(note, status)}
  </li>`
}

function serviceRow({ name, state, history }: PublicService, status: PublicStatus): Markup {
  const label = (shown: ServiceState): Markup =>
    markup`<p class="state ${shown}">${icon(shown)}${serviceStateTexts[shown]}</p>`
  return markup`<li class="${state}">
    <div class="service"><h3>${name}</h3><div class="aging">${untilExpired(label(state), label('unknown'))}</div></div>
    ${history !== null && dailyBars(history, status)}
  </li>`
}

function barClass(day: Durations): string {
  const state = worstState(day)
  if (state === 'down') return availabilityPercent(day)! < badDayPercent ? 'down' : 'partial'
  return state === 'up' && day.unknownMs > day.upMs ? 'up patchy' : state
}

/** The list below the bars is for those who cannot point at one: on a phone, with a keyboard or a screen reader. */
function dailyBars(history: PublicHistory, { timezone }: PublicStatus): Markup {
  const { days } = history
  const { figure, remark } = describeHistory(history, timezone)
  const bars = days.map(
    (day) => markup`<i class="${barClass(day)}" title="${printDate(day.date)}: ${describeDay(day)}"></i>`,
  )
  const eventful = days.filter(({ downMs, maintenanceMs }) => downMs + maintenanceMs > 0).reverse()
  const events = eventful.map((day) => markup`<dt>${printDate(day.date)}</dt><dd>${describeDay(day)}</dd>`)
  const count = eventful.length === 1 ? '1 day' : `${eventful.length} days`
  return markup`<div class="bars" aria-hidden="true">${bars}</div>
    <p class="detail"><b>${figure}</b> ${remark}</p>
    ${eventful.length > 0 && markup`<details><summary>${count} with downtime</summary><dl>${events}</dl></details>`}`
}
