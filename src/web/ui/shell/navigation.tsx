// The links to all pages: a sidebar on a wide screen, and a bar with a menu on a narrow one. Pages that are not of
// everyday use are folded away below "More", except the open one.
import { ChevronDown, ChevronRight, Menu, PanelLeft, Search, Settings2, SquareTerminal, X } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Page } from '../../../../protocols/http/pages.ts'
import { remember, remembered } from '../browser/remembered.ts'
import { Button } from '../design/button.tsx'
import { classes } from '../design/classes.ts'
import { Icon } from '../design/icon.tsx'
import { serves } from '../navigation/address.ts'
import { zoneText } from '../text.ts'
import { BarCounts, Counts, useCounts } from './counts.tsx'
import { Logo } from './logo.tsx'
import styles from './navigation.module.css'
import { pageIcons } from './page-icons.ts'

/** The address of the console templates' index, if there is one. The server writes it into the page. */
const consolesUrl = document.documentElement.dataset['consoles']

/** A server with so few pages, such as an agent, shows all their links. */
const unfoldedLinksMax = 9

export type Link = readonly [path: string, page: Page]

type Props = Readonly<{
  links: readonly Link[]
  /** The path of the link that is highlighted. */
  here: string
  openPalette: () => void
  openPreferences: () => void
  account: ComponentChildren
}>

export function Navigation({ links, here: currentPath, openPalette, openPreferences, account }: Props) {
  const counts = useCounts()
  const [isMenuOpen, setMenuOpen] = useState(false)
  const [isCollapsed, setCollapsed] = useState(remembered('sidebar') === 'collapsed')
  useEffect(() => setMenuOpen(false), [currentPath])
  const toggleSidebar = (): void => {
    remember('sidebar', isCollapsed ? null : 'collapsed')
    setCollapsed(!isCollapsed)
  }

  const [isUnfolded, setUnfolded] = useState(remembered('more') === 'unfolded')
  const toggleMore = (event: Event): void => {
    // Any other click in the list closes the menu of a narrow screen
    event.stopPropagation()
    remember('more', isUnfolded ? null : 'unfolded')
    setUnfolded(!isUnfolded)
  }
  const isFoldable = links.length > unfoldedLinksMax
  const mainLinks = links.filter(([, { group }]) => group === '')
  const otherLinks = links.filter(([, { group }]) => group !== '')
  const renderLink = ([path, { title }]: Link) => (
    <div key={path} class={styles.row}>
      <a href={path} aria-current={path === currentPath ? 'page' : undefined} title={isCollapsed ? title : undefined}>
        <Icon of={pageIcons[path]!} /> <span>{title}</span>
      </a>
      <Counts page={path} counts={counts} />
    </div>
  )

  return (
    <header
      class={classes(styles.navigation, 'unprinted')}
      data-open={isMenuOpen || undefined}
      data-collapsed={isCollapsed || undefined}
    >
      <Brand />
      <span class={styles.problems}>{serves === 'prometheus' && <BarCounts counts={counts} />}</span>
      <Button class={styles.search} icon={Search} label="Go to" aria-keyshortcuts="Control+K" onClick={openPalette}>
        <span>Go to …</span> <kbd />
      </Button>
      <Button
        kind="plain"
        class={styles.menu}
        icon={isMenuOpen ? X : Menu}
        label="Menu"
        aria-expanded={isMenuOpen}
        onClick={() => setMenuOpen(!isMenuOpen)}
      />
      <nav aria-label="Pages" onClick={() => setMenuOpen(false)}>
        <div>{mainLinks.map(renderLink)}</div>
        {isFoldable && (
          <div class={styles.row}>
            <button
              type="button"
              aria-expanded={isUnfolded}
              title={isCollapsed ? 'More' : undefined}
              onClick={toggleMore}
            >
              <Icon of={isUnfolded ? ChevronDown : ChevronRight} /> <span>More</span>
            </button>
          </div>
        )}
        {isFoldable && !isUnfolded
          ? otherLinks.filter(([path]) => path === currentPath).map(renderLink)
          : Array.from(
              Map.groupBy(otherLinks, ([, { group }]) => group),
              ([group, groupLinks]) => (
                <div key={group} role="group" aria-label={group}>
                  <span class={styles.group}>{group}</span>
                  {groupLinks.map(renderLink)}
                  {group === 'Metrics' && consolesUrl !== undefined && (
                    <div class={styles.row}>
                      <a href={consolesUrl} title="Consoles">
                        <Icon of={SquareTerminal} /> <span>Consoles</span>
                      </a>
                    </div>
                  )}
                </div>
              ),
            )}
      </nav>
      <div class={styles.tools}>
        {account}
        <Button kind="plain" icon={Settings2} label={`Preferences, ${zoneText()} time`} onClick={openPreferences}>
          <span>Preferences</span> <small>{zoneText()}</small>
        </Button>
        <Button
          kind="plain"
          class={styles.collapse}
          icon={PanelLeft}
          label={isCollapsed ? 'Expand the sidebar' : 'Collapse the sidebar'}
          onClick={toggleSidebar}
        />
      </div>
    </header>
  )
}

const Brand = () => (
  <span class={styles.brand}>
    <Logo /> <span>{serves === 'alertmanager' ? 'Alertmanager' : 'Promhive'}</span>
  </span>
)

/** For a user who may open no page. */
export const BareNavigation = ({ account }: Pick<Props, 'account'>) => (
  <header class={styles.navigation} data-open>
    <Brand />
    <div class={styles.tools}>{account}</div>
  </header>
)
