// The web application: a header, and one page at a time. The code of each page is loaded when it is first opened.
import { Fragment, render, type ComponentType } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Page } from '../../protocols/http/pages.ts'
import { followOldLink, go, goTo, serves, useAddress } from './navigation/address.ts'
import { caller, isTenant, may } from './server/caller.ts'
import { useClockOffset } from './server/clock.ts'
import { editsRoutes, hasAlertmanager, hasHistory, isHive, showsAlertmanager, type Flags, FlagsContext } from './server/flags.ts'
import { useKeyboard } from './navigation/keyboard.ts'
import { loadPage, pages } from './pages.ts'
import { useAway } from './design/away.ts'
import { Counts, useCounts } from './parts/counts.tsx'
import { Notices } from './parts/notices.tsx'
import { applyTheme } from './browser/theme.ts'
import { durationText, zoneText } from './text.ts'
import { Button } from './parts/elements.tsx'
import { ownAlertmanager } from './server/where-alertmanagers-are.ts'
import { useApiState, useLoadState } from './server/load.ts'
import { LoadBoundary } from './parts/load-boundary.tsx'

/** The address of the console templates' index, if there is one. The server writes it into the page. */
const consoles = document.documentElement.dataset['consoles']
/** The title of this server. */
const serverTitle = document.title

const allowedPages = Object.entries(pages).filter(([, { wholeServer }]) => !isTenant || wholeServer !== true)

type Dialog = Readonly<{ Body: ComponentType<{ close: () => void }> }>

function App() {
  const { page, parameters } = useAddress()
  const name = page in pages ? page : 'status'
  const [shown, setShown] = useState<Readonly<{ name: string; Body: ComponentType }> | null>(null)
  const [problem, setProblem] = useState('')
  const [dialog, setDialog] = useState<Dialog | null>(null)
  const fail = (): void => setProblem('This page cannot be loaded: the server may have been updated. Load it again.')
  useEffect(() => {
    document.title = `${pages[name]!.title} – ${serverTitle}`
    setProblem('')
    // The user may go to another page before this one has been loaded
    let isGone = false
    loadPage(name).then(
      (Body) => isGone || setShown({ name, Body }),
      () => isGone || fail(),
    )
    return () => {
      isGone = true
    }
  }, [name])
  const loadedFlags = useApiState<Flags>(serves === 'prometheus' ? 'api/v1/status/flags' : '')
  const flags = loadedFlags.answer?.data ?? null
  const account = useLoadState(caller && 'account', () => import('./parts/account.tsx'))
  const Account = account.answer?.Account ?? null
  useEffect(showWhereWeAre, [name, flags])
  const openHelp = (): void => void import('./parts/preferences.tsx').then(({ Preferences: Body }) => setDialog({ Body }), fail)
  const openPalette = (): void =>
    void import('./parts/palette.tsx').then(({ Palette }) => {
      const commands = allowedPages
        .filter(([, { place }]) => place !== 'hidden')
        .map(([link, { title: text }]) => ({ kind: 'Page', text, link }))
      setDialog({ Body: ({ close }) => <Palette pages={commands} close={close} /> })
    }, fail)
  useKeyboard({ palette: openPalette, help: openHelp })
  const wantsHelp = parameters.has('preferences')
  useEffect(() => {
    if (!wantsHelp) return
    openHelp()
    go(page, new URLSearchParams([...parameters].filter(([one]) => one !== 'preferences')), true)
  }, [wantsHelp])
  const has: Readonly<Record<NonNullable<Page['needs']>, boolean>> = {
    samples: flags?.['agent'] !== 'true',
    alertmanager: hasAlertmanager(flags),
    history: hasHistory(flags),
    hive: isHive(flags),
    'saved routes': editsRoutes(flags),
    monitors: flags?.['kubernetes.monitors'] === 'true',
  }
  const links = allowedPages.filter(([path, { needs }]) => needs === undefined || has[needs] || name === path)
  const isElsewhere = pages[name]!.needs === 'alertmanager' && has.alertmanager && !showsAlertmanager(flags)
  const more = links.filter(([, { place }]) => place === 'more')
  return (
    <FlagsContext.Provider value={flags}>
      <a class="skip" href="#content">
        To the content
      </a>
      <header>
        <strong>{serves === 'alertmanager' ? 'Promhive Alertmanager' : 'Promhive'}</strong>
        <MainLinks links={links.filter(([, { place }]) => place === 'main')} name={name} />
        {more.length > 0 && <More links={more} name={name} />}
        <span class="tools">
          <Button onClick={openPalette} aria-keyshortcuts="Control+K">
            Go to … <kbd>Ctrl K</kbd>
          </Button>
          <Button onClick={openHelp} title="Preferences and keys" aria-label={`Preferences and keys; times are in ${zoneText()}`}>
            {zoneText()}
          </Button>
          {Account !== null && <Account />}
        </span>
      </header>
      <Notices path={serves === 'alertmanager' ? 'api/promhive/notices' : 'api/v1/notifications'} />
      <WrongClock />
      <main id="content" tabIndex={-1}>
        {problem !== '' ? (
          <p class="problem" role="alert">
            {problem} <Button onClick={() => location.reload()}>Load again</Button>
          </p>
        ) : isElsewhere ? (
          <p class="empty">
            The embedded Alertmanager has its own users.{' '}
            <a href={`${ownAlertmanager(flags!)}/${name}${location.search}`}>Open {pages[name]!.title} there</a>.
          </p>
        ) : shown?.name === name ? (
          <LoadBoundary key={name} of={[loadedFlags, account]}>
            <shown.Body />
          </LoadBoundary>
        ) : (
          <p class="hint">Loading …</p>
        )}
      </main>
      {dialog !== null && <dialog.Body close={() => setDialog(null)} />}
    </FlagsContext.Provider>
  )
}

/** Scrolls the link of the present page into view, because on a narrow screen the links are wider than the page. */
function showWhereWeAre(): void {
  document.querySelector('nav [aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' })
}

type Link = readonly [path: string, page: Page]

/** Follows a link without reloading the application, unless the link is to be opened in another tab or window. */
function follow(event: MouseEvent, link: string): void {
  if (event.ctrlKey || event.metaKey || event.shiftKey || event.button !== 0) return
  event.preventDefault()
  goTo(link)
}

/** The links in the header. Numbers of problems are shown next to the pages that explain them. */
function MainLinks({ links, name }: { links: readonly Link[]; name: string }) {
  const counts = useCounts()
  useEffect(showWhereWeAre, [counts.answer === null])
  return (
    <nav aria-label="Pages">
      {links.map((link) => (
        <Fragment key={link[0]}>
          <PageLink link={link} isHere={link[0] === name || pages[name]!.of === link[0]} />
          <Counts of={link[0]} counts={counts} follow={follow} />
        </Fragment>
      ))}
    </nav>
  )
}

function PageLink({ link: [path, { title }], isHere }: { link: Link; isHere: boolean }) {
  return (
    <a href={path} aria-current={isHere ? 'page' : undefined} onClick={(event) => follow(event, path)}>
      {title}
    </a>
  )
}

/** A menu of pages that are rarely needed. If one of them is open, the menu has its name instead of "More". */
function More({ links, name }: { links: readonly Link[]; name: string }) {
  const here = links.find(([path]) => path === name)
  const [isOpen, setOpen] = useState(false)
  useEffect(() => setOpen(false), [name])
  const place = useAway<HTMLElement>(isOpen, () => setOpen(false))
  return (
    <nav ref={place} class="more" aria-label="More pages">
      <Button aria-expanded={isOpen} class={here === undefined ? '' : 'here'} onClick={() => setOpen(!isOpen)}>
        {here?.[1].title ?? 'More'} ▾
      </Button>
      {isOpen && (
        <div>
          {links.map((link) => (
            <PageLink key={link[0]} link={link} isHere={link[0] === name} />
          ))}
          {consoles !== undefined && <a href={consoles}>Consoles</a>}
        </div>
      )}
    </nav>
  )
}

const minuteMs = 60_000

function WrongClock() {
  const offset = useClockOffset()
  return offset === 0 ? null : (
    <p class="notice">
      The clock of this computer is {durationText(Math.round(Math.abs(offset) / minuteMs) * minuteMs || Math.abs(offset))}{' '}
      {offset > 0 ? 'behind' : 'ahead of'} the server's. Times are shown as the server has them.
    </p>
  )
}

applyTheme()
followOldLink()
addEventListener('hashchange', followOldLink)
if (may('read')) render(<App />, document.body)
else void import('./parts/no-access.tsx').then(({ NoAccess }) => render(<NoAccess />, document.body))
