// The dashboard editor's side pane with the settings of a row.
//
// A section is a row with its panels, and edits address it by its `index`.
import { ArrowDown, ArrowUp, Trash2 } from 'lucide'
import { useEffect } from 'preact/hooks'
import { Button } from '../../design/button.tsx'
import { arranged, type Section } from '../arrange.ts'
import { CheckField, Setting, TextField } from './fields.tsx'
import { RepeatChoice } from './settings/repeat.tsx'
import { titledRows } from './titles.ts'
import { Actions, Sheet, type SheetProps } from './sheet.tsx'

type Props = SheetProps &
  Readonly<{
    /** The `index` of the edited row's section. */
    row: number
    /** The sections that have a title. */
    rows: readonly Section[]
    select: (row: number) => void
  }>

export function RowSheet({ draft, row, rows, select, close }: Props) {
  const position = rows.findIndex(({ index }) => index === row)
  // Closes the pane if its row no longer exists
  useEffect(() => {
    if (position < 0) close()
  }, [position])
  if (position < 0) return null

  const { isBusy } = draft
  const { row: rowPanel, panels } = rows[position]!

  /** @param step -1 for up, and 1 for down. */
  const move = (step: number): void => {
    const newPosition = position + step
    const to = rows[newPosition]?.index
    if (to === undefined) return
    draft.apply({ kind: 'moveRow', row, to })

    // Keeps the moved row selected. Its index is looked up again, because a move may add or remove untitled sections
    void draft.settled().then((isMoved) => {
      if (!isMoved) return
      const noVariables = {}
      const { sections } = arranged(draft.data!.dashboard.panels, noVariables, { isEdited: true })
      select(titledRows(sections)[newPosition]?.index ?? to)
    })
  }

  const remove = ({ keepsPanels }: Readonly<{ keepsPanels: boolean }>): void => {
    draft.apply({ kind: 'removeRow', row, keepsPanels })
    void draft.settled().then((isRemoved) => {
      if (isRemoved) close()
    })
  }

  const settings = (
    <>
      <TextField
        label="Title"
        value={rowPanel!.title}
        isBusy={isBusy}
        set={(title) => draft.type({ kind: 'row', row, title })}
      />
      <Setting label="Position" isGroup>
        {/* A disabled button would lose the focus */}
        <Button icon={ArrowUp} isRepeatable aria-disabled={position === 0} onClick={() => move(-1)}>
          Move up
        </Button>
        <Button icon={ArrowDown} isRepeatable aria-disabled={position === rows.length - 1} onClick={() => move(1)}>
          Move down
        </Button>
      </Setting>
      <CheckField
        label="Collapsed by default"
        value={rowPanel!.isCollapsed}
        isBusy={isBusy}
        set={(isCollapsed) => draft.apply({ kind: 'row', row, isCollapsed })}
      />
      <p class="hint small">The panels of a collapsed row send no queries until it is opened.</p>
      <RepeatChoice
        draft={draft}
        value={rowPanel!.repeat}
        set={(repeat) => draft.apply({ kind: 'row', row, repeat })}
      />
      <Actions>
        <Button kind="danger" icon={Trash2} onClick={() => remove({ keepsPanels: true })}>
          {panels.length === 0 ? 'Delete the row' : 'Delete only the row'}
        </Button>
        {panels.length > 0 && (
          <Button kind="danger" onClick={() => remove({ keepsPanels: false })}>
            Delete with {panels.length === 1 ? 'its panel' : `${panels.length} panels`}
          </Button>
        )}
      </Actions>
    </>
  )
  return <Sheet label="Settings of the row" tabs={{ Row: settings }} close={close} />
}
