// The annotations of an alert. Web addresses in them are links, and everything else is text.
import { Fragment } from 'preact'
import { Long } from '../design/labels.tsx'
import { WebLink } from '../design/web-link.tsx'
import { webLink, type LabelSet } from '../text.ts'
import { splitAtLinks } from './links-in-text.ts'
import { classes } from '../design/classes.ts'
import styles from './incident-annotations.module.css'
import { isForServer, linkAnnotationNames, shortened } from '../alerts/annotation-text.ts'

/** These annotations come first, and are shown without their names. */
const proseNames = ['summary', 'description']
const textLengthMax = 1_000

export function Annotations({ annotations }: { annotations: LabelSet }) {
  const hasButton = (name: string): boolean => linkAnnotationNames.includes(name) && webLink(annotations[name]) !== null
  const otherNames = Object.keys(annotations).filter(
    (name) => !isForServer(name) && !proseNames.includes(name) && !hasButton(name),
  )
  const names = [...proseNames.filter((name) => name in annotations), ...otherNames]

  // `splitAtLinks` gives texts and addresses in turn, so odd indexes are links. `shortened` rounds long floats
  return names.map((name) => (
    <p
      key={name}
      class={classes(styles.annotation, name === 'summary' && styles.summary, !proseNames.includes(name) && 'small')}
    >
      {!proseNames.includes(name) && <span class="quiet">{name}: </span>}
      <bdi>
        {splitAtLinks(annotations[name]!).map((part, i) => (
          <Fragment key={i}>
            {i % 2 === 0 ? <Long text={shortened(part)} most={textLengthMax} /> : <WebLink to={part}>{part}</WebLink>}
          </Fragment>
        ))}
      </bdi>
    </p>
  ))
}
