// What can be done with the expressions of a panel. The frequent actions are buttons where there is room, and the
// others are in a menu.
import {
  BellPlus,
  Bookmark,
  Ellipsis,
  LayoutDashboard,
  ListTree,
  Plus,
  Trash2,
  WandSparkles,
  type IconNode,
} from 'lucide'
import { useState } from 'preact/hooks'
import { Button, LinkButton } from '../../design/button.tsx'
import { Menu, MenuItem } from '../../design/menu.tsx'
import { useLaterIf } from '../../navigation/later.ts'
import { editsDashboards, useFlags } from '../../server/flags.ts'
import styles from './query-panel.module.css'
import type { PanelValues } from './query-range.ts'

type Action = Readonly<{ text: string; icon: IconNode; href?: string; act?: () => void }>

type Props = Readonly<{
  /** The texts in the editors, which may not have run yet. */
  exprs: readonly string[]
  showsTree: boolean
  /** Writes parameters of the panel to the URL. */
  set: (values: PanelValues) => void
  format: () => void
  /** Removes the panel; null if it is the only one. */
  remove: (() => void) | null
}>

/** The media query under which the style sheet hides the buttons. Their actions then move into the menu. */
const narrowScreen = '(width < 72rem)'

export function Actions({ exprs, showsTree, set, format, remove }: Props) {
  const [dialog, setDialog] = useState<'saved' | 'dashboard' | null>(null)
  const Saved = useLaterIf(dialog === 'saved', async () => (await import('../../parts/saved-queries.tsx')).SavedQueries)
  const AddPanel = useLaterIf(
    dialog === 'dashboard',
    async () => (await import('../../dashboard/editing/add-panel.tsx')).AddPanel,
  )
  const nonEmptyExprs = exprs.filter((expr) => expr.trim() !== '')
  const [expr] = nonEmptyExprs
  const mayEditDashboards = editsDashboards(useFlags())

  const frequent = availableActions(
    { text: 'Add expression', icon: Plus, act: () => set({ expr: [...exprs, ''] }) },
    { text: 'Saved queries', icon: Bookmark, act: () => setDialog('saved') },
    expr !== undefined &&
      mayEditDashboards && { text: 'Add to dashboard', icon: LayoutDashboard, act: () => setDialog('dashboard') },
    expr !== undefined && {
      text: 'Draft an alert',
      icon: BellPlus,
      href: `draft?${new URLSearchParams({ expr }).toString()}`,
    },
  )
  const rare = availableActions(
    expr !== undefined && { text: 'Format', icon: WandSparkles, act: format },
    {
      text: `${showsTree ? 'Hide' : 'Show'} query tree`,
      icon: ListTree,
      act: () => set({ show_tree: showsTree ? '0' : '1' }),
    },
    remove !== null && { text: 'Remove panel', icon: Trash2, act: remove },
  )

  return (
    <>
      <span class={styles.frequent}>
        {frequent.map(({ text, icon, href, act }) =>
          href === undefined ? (
            <Button key={text} kind="plain" isSmall icon={icon} onClick={act} children={text} />
          ) : (
            <LinkButton key={text} kind="plain" isSmall icon={icon} href={href} children={text} />
          ),
        )}
      </span>
      <Menu label="More actions" button={{ kind: 'plain', icon: Ellipsis }}>
        {(close) =>
          (matchMedia(narrowScreen).matches ? [...frequent, ...rare] : rare).map(({ text, icon, href, act }) => (
            <MenuItem
              key={text}
              icon={icon}
              href={href}
              onClick={() => {
                close()
                act?.()
              }}
              children={text}
            />
          ))
        }
      </Menu>
      {dialog === 'saved' && Saved !== null && (
        <Saved exprs={exprs} open={(saved) => set({ expr: saved })} close={() => setDialog(null)} />
      )}
      {dialog === 'dashboard' && AddPanel !== null && <AddPanel exprs={nonEmptyExprs} close={() => setDialog(null)} />}
    </>
  )
}

/** Drops the entries whose condition is false. */
const availableActions = (...actions: readonly (Action | false)[]): Action[] =>
  actions.filter((action) => action !== false)
