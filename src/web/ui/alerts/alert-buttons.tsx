// The buttons that silence an alert and open its links. Wide lists show only their icons, so each button also has a
// `label` for its tooltip and for screen readers.
import { BellOff, BookOpen, LayoutDashboard } from 'lucide'
import { Button, LinkButton } from '../design/button.tsx'
import { openDialog } from '../design/open-dialogs.tsx'
import { webLink, type LabelSet } from '../text.ts'
import { linkAnnotations } from './annotation-text.ts'
import { equalMatchers } from './matchers.ts'

type Props = Readonly<{
  labels: LabelSet
  isSmall?: boolean
  /** Called when the dialog is closed. */
  changed: () => void
}>

export function SilenceButton({ labels, isSmall, changed }: Props) {
  // The dialog keeps the labels for which it was opened, even if those of a group change meanwhile
  const silence = (): void =>
    openDialog('silence', async () => {
      const { SilenceDialog } = await import('../pages/silences/silence-dialog.tsx')
      return (close) => <SilenceDialog matchers={equalMatchers(labels)} close={() => (close(), changed())} />
    })
  return (
    <Button icon={BellOff} label="Silence" data-action="silence" isSmall={isSmall} onClick={silence}>
      <span>Silence</span>
    </Button>
  )
}

type LinkProps = Readonly<{ annotations: LabelSet; isSmall?: boolean }>

export const RunbookButton = (props: LinkProps) => <AnnotationButton link="runbook" {...props} />
export const DashboardButton = (props: LinkProps) => <AnnotationButton link="dashboard" {...props} />

const linkStyles = {
  runbook: { icon: BookOpen, label: 'Runbook' },
  dashboard: { icon: LayoutDashboard, label: 'Dashboard' },
}

function AnnotationButton({ link, annotations, isSmall }: LinkProps & Readonly<{ link: keyof typeof linkStyles }>) {
  const { icon, label } = linkStyles[link]
  // Null if the annotation is absent, or is not the address of a web page
  const href = webLink(annotations[linkAnnotations[link]])
  return (
    href !== null && (
      <LinkButton
        icon={icon}
        label={label}
        data-action={link}
        isSmall={isSmall}
        href={href}
        target="_blank"
        rel="noopener noreferrer"
      >
        <span>{label}</span>
      </LinkButton>
    )
  )
}
