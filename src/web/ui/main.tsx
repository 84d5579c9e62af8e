// The web application: the navigation, and one page at a time. The code of each page is loaded when it is first opened.
import { render, type ComponentType } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Page } from '../../../protocols/http/pages.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { followOldLink, go, guardHistory, isTrial, serves, useAddress } from './navigation/address.ts'
import { caller, isTenant, may } from './server/caller.ts'
import { useClockOffset } from './server/clock.ts'
import {
  afterRestartMs,
  editsRoutes,
  hasAlertmanager,
  hasHistory,
  isHive,
  showsAlertmanager,
  type Flags,
  FlagsContext,
} from './server/flags.ts'
import { useDraggedRange } from './graphs/dragged-range.ts'
import { useKeyboard } from './navigation/keyboard.ts'
import { loadPage, pages } from './pages.ts'
import { Navigation } from './shell/navigation.tsx'
import { Notices } from './shell/notices.tsx'
import { applyTheme } from './browser/theme.ts'
import { durationText } from './text.ts'
import { ownAlertmanager } from './server/where-alertmanagers-are.ts'
import { useApiState, useLoadState } from './server/load.ts'
import { useOutage } from './server/outage.ts'
import { LoadBoundary } from './parts/load-boundary.tsx'
import { Notice } from './design/notice.tsx'
import { followLink, restoreScrolling } from './navigation/links.ts'
import { onQuestion } from './navigation/unsaved.ts'
import { openDialog, OpenDialogs } from './design/open-dialogs.tsx'
import { ReloadButton } from './parts/reload-button.tsx'
import { Sure } from './parts/sure.tsx'
import styles from './main.module.css'

/** The title of this server. */
const serverTitle = document.title

/** Tenants do not see pages about the whole server. Only pages with a `group` are listed in the navigation. */
const allowedPages = Object.entries(pages).filter(([, { wholeServer }]) => !isTenant || wholeServer !== true)

const openPreferences = (): void =>
  openDialog('preferences', async () => {
    const { Preferences } = await import('./shell/preferences.tsx')
    return (close) => <Preferences close={close} />
  })

const openPalette = (): void =>
  openDialog('palette', async () => {
    const { Palette } = await import('./shell/palette.tsx')
    return (close) => <Palette pages={allowedPages} close={close} />
  })

function App() {
  const { page, parameters } = useAddress()
  // An unknown address shows the status page
  const name = page in pages ? page : 'status'
  /** The page whose code was loaded last. It lags behind `name` while the next one loads. */
  const [loadedPage, setLoadedPage] = useState<Readonly<{ name: string; Body: ComponentType }> | null>(null)
  // Whether the code of the page, or of the dialog that was opened last, could not be loaded
  const [lacksPage, setLacksPage] = useState(false)
  const [lacksDialog, setLacksDialog] = useState(false)
  // The page is loaded again when the server is back
  const isUnreachable = useOutage() !== ''

  useEffect(() => {
    document.title = `${pages[name]!.title} – ${serverTitle}`
    setLacksPage(false)
    setLacksDialog(false)
    // The user may go to another page before this one has been loaded
    let hasLeft = false
    loadPage(name).then(
      (Body) => {
        if (!hasLeft) setLoadedPage({ name, Body })
      },
      () => {
        if (!hasLeft) setLacksPage(true)
      },
    )

    return () => {
      hasLeft = true
    }
  }, [name, isUnreachable])

  // The server's command-line flags. Null while they load, and on a standalone Alertmanager
  const loadedFlags = useApiState<Flags>('api/v1/status/flags', {
    everyMs: afterRestartMs,
    isEnabled: serves === 'prometheus',
  })
  const flags = loadedFlags.answer?.data ?? null
  // `caller` is the signed-in user. Without one, the account menu is not loaded
  const account = useLoadState(caller && 'account', () => import('./shell/account.tsx'))
  const { Account = null, ChangedCaller = null } = account.answer ?? {}

  // After a drag in a graph, offers a link to /changes. That page itself needs none: it shows the new range at once
  const dragged = useDraggedRange(name)
  const isOffered = dragged !== null && name !== 'changes'
  const offer = useLoadState(isOffered ? 'offer' : null, () => import('./changes/changes-offer.tsx')).answer

  useKeyboard({ palette: openPalette, help: openPreferences })

  // A link with `?preferences` opens that dialog once
  const wantsPreferences = parameters.has('preferences')
  useEffect(() => {
    if (!wantsPreferences) return
    openPreferences()
    go(page, new URLSearchParams([...parameters].filter(([parameter]) => parameter !== 'preferences')), {
      replace: true,
    })
  }, [wantsPreferences])

  /** The features of this server. The navigation leaves out pages that need a missing one. */
  const hasFeature: Readonly<Record<NonNullable<Page['needs']>, boolean>> = {
    samples: flags?.['agent'] !== 'true',
    alertmanager: hasAlertmanager(flags),
    history: hasHistory(flags),
    hive: isHive(flags),
    'saved routes': editsRoutes(flags),
    monitors: flags?.['kubernetes.monitors'] === 'true',
  }
  const links = allowedPages.filter(([path, { needs }]) => needs === undefined || hasFeature[needs] || name === path)
  /** The page needs the embedded Alertmanager, which has its own users and so cannot be reached through this server. */
  const needsOtherLogin = pages[name]!.needs === 'alertmanager' && hasFeature.alertmanager && !showsAlertmanager(flags)

  const renderContent = () => {
    if (lacksPage) return <MissingCode of="page" />
    if (needsOtherLogin)
      return (
        <Notice kind="info">
          The embedded Alertmanager has its own users.{' '}
          <a href={`${ownAlertmanager(flags!)}/${name}${location.search}`}>Open {pages[name]!.title} there</a>.
        </Notice>
      )
    if (loadedPage?.name !== name) return <p class="hint late">Loading …</p>
    return (
      <LoadBoundary key={name} of={flags === null ? [loadedFlags, account] : [account]}>
        <loadedPage.Body />
      </LoadBoundary>
    )
  }

  return (
    <FlagsContext.Provider value={flags}>
      <a class={styles.skip} href="#content">
        Skip to the content
      </a>
      <Navigation
        links={links.filter(([, { group }]) => group !== undefined)}
        here={pages[name]!.of ?? name}
        openPalette={openPalette}
        openPreferences={openPreferences}
        account={Account !== null && <Account />}
      />
      <div class={styles.page}>
        <Notices path={serves === 'alertmanager' ? 'api/promhive/notices' : 'api/v1/notifications'} />
        <WrongClock />
        {ChangedCaller !== null && <ChangedCaller />}
        {isTrial && (
          <Notice kind="info" manual="migration#run-a-trial">
            This is a <a href="trial">trial</a>. It notifies nobody, and keeps nothing when it ends.
          </Notice>
        )}
        <main id="content" tabIndex={-1}>
          {lacksDialog && <MissingCode of="dialog" />}
          {renderContent()}
          <OpenDialogs page={name} reportLoaded={(isLoaded) => setLacksDialog(!isLoaded)} />
        </main>
        {isOffered && offer !== null && <offer.ChangesOffer range={dragged} />}
      </div>
    </FlagsContext.Provider>
  )
}

/** Some browsers remember that an import has failed, and then only a reload helps. */
const MissingCode = ({ of: what }: Readonly<{ of: 'page' | 'dialog' }>) => (
  <Notice kind="bad">
    This {what} cannot be loaded: the server was unreachable, or has been updated. <ReloadButton />
  </Notice>
)

function WrongClock() {
  const offsetMs = useClockOffset()
  if (offsetMs === 0) return null

  // Rounded to minutes, unless that gives 0
  const distanceMs = Math.round(Math.abs(offsetMs) / minuteMs) * minuteMs || Math.abs(offsetMs)
  return (
    <Notice>
      The clock of this computer is {durationText(distanceMs)} {offsetMs > 0 ? 'behind' : 'ahead of'} the server's.
      Times are shown as the server has them.
    </Notice>
  )
}

applyTheme()
// Redirects URLs in the format of Prometheus' or Alertmanager's own UI
followOldLink()
addEventListener('hashchange', followOldLink)
addEventListener('click', followLink)
guardHistory()
addEventListener('popstate', restoreScrolling)
// The question is part of the first load, because it must also appear while the server is down
onQuestion((question) =>
  openDialog('unsaved', () => (close) => (
    <Sure {...question} cancel="Keep editing" close={close}>
      Your changes are not saved.
    </Sure>
  )),
)
// A user without the right to read sees only the account page
if (may('read')) render(<App />, document.body)
else void import('./shell/no-access.tsx').then(({ NoAccess }) => render(<NoAccess />, document.body))
