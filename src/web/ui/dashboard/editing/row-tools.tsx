// The buttons beside the title of a row that is being edited.
import { Pencil, Plus } from 'lucide'
import { useEffect, useRef } from 'preact/hooks'
import { Button } from '../../design/button.tsx'
import type { Section } from '../arrange.ts'
import styles from './editing-tools.module.css'
import { rowTitleOf } from './titles.ts'

type Props = Readonly<{ section: Section; isSelected: boolean; addPanel: () => void; edit: () => void }>

export function RowTools({ section, isSelected, addPanel, edit }: Props) {
  const element = useRef<HTMLSpanElement>(null)
  useEffect(() => {
    if (isSelected) element.current?.scrollIntoView({ block: 'nearest' })
  }, [isSelected])

  return (
    <span ref={element} class={styles.rowTools}>
      <Button kind="plain" isSmall icon={Plus} label={`Add a panel to ${rowTitleOf(section)}`} onClick={addPanel}>
        <span class={styles.word}>Add a panel</span>
      </Button>
      <Button
        kind="plain"
        isSmall
        icon={Pencil}
        label={`Edit the row ${rowTitleOf(section)}`}
        aria-pressed={isSelected}
        onClick={edit}
      />
    </span>
  )
}
