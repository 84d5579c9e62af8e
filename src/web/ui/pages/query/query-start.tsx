// What a panel shows until it has an expression: how to begin, and the latest queries or else some examples.
import { ChartLine } from 'lucide'
import { isOn } from '../../browser/settings.ts'
import { Button } from '../../design/button.tsx'
import { Empty } from '../../design/empty.tsx'
import { pastQueries } from '../../queries/query-history.ts'
import styles from './query-panel.module.css'

/** Every server that scrapes has these metrics. */
const examples = ['up', 'sum by (job) (scrape_samples_scraped)', 'topk(5, scrape_duration_seconds)']
const recentMax = 6

export function Start({ open }: Readonly<{ open: (expr: string) => void }>) {
  const recent = isOn('history') ? pastQueries().slice(0, recentMax) : []
  return (
    <>
      <Empty icon={ChartLine} title="Type an expression">
        <kbd>Enter</kbd> runs it, and <kbd>Shift Enter</kbd> adds a line. To find a metric, use{' '}
        <a href="explore">Explore</a>.
      </Empty>
      <div class={styles.suggestions}>
        <span class="quiet small">{recent.length > 0 ? 'Recent queries' : 'Examples'}</span>
        {(recent.length > 0 ? recent : examples).map((expr) => (
          <Button key={expr} isSmall title={expr} onClick={() => open(expr)}>
            <code>{expr}</code>
          </Button>
        ))}
      </div>
    </>
  )
}
