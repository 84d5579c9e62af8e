// Shows to which scrape pool a page is restricted, as a button that lifts the restriction.
import { X } from 'lucide'
import { Button } from '../../design/button.tsx'
import { Icon } from '../../design/icon.tsx'
import styles from './targets.module.css'

export const ChosenPool = ({ name, clear }: Readonly<{ name: string; clear: () => void }>) =>
  name !== '' && (
    <Button aria-pressed title="Show all pools" onClick={clear}>
      <span class={styles.clipped}>Pool: {name}</span> <Icon of={X} />
    </Button>
  )
