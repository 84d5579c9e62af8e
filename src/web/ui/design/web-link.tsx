// A link to another program, from an address that users supply.
import { ExternalLink } from 'lucide'
import type { ComponentChildren } from 'preact'
import { webLink } from '../text.ts'
import { LinkButton, type ButtonStyle } from './button.tsx'

type Props = Readonly<{
  to: string | undefined
  /** Makes the link look like a button. */
  button?: ButtonStyle
  children: ComponentChildren
}>

/** Shows nothing if `to` is not a web address. */
export function WebLink({ to, button, children }: Props) {
  const href = webLink(to)
  if (href === null) return null
  const link = { href, target: '_blank', rel: 'noopener noreferrer', children }
  return button === undefined ? <a {...link} /> : <LinkButton icon={ExternalLink} {...button} {...link} />
}
