// All pages by their addresses, each with a function that loads it.
import type { ComponentType } from 'preact'
import { pagesOfAlertmanager, pagesOfPrometheus, pagesOfTrial } from '../../protocols/http/pages.ts'
import { isTrial, serves } from './navigation/address.ts'

export const pages =
  serves === 'alertmanager' ? pagesOfAlertmanager : { ...(isTrial && pagesOfTrial), ...pagesOfPrometheus }

export async function loadPage(name: string): Promise<ComponentType> {
  const file = pages[name]!.file ?? name
  // the build makes a file of its own of each page
  return ((await import(`./pages/${file}.tsx`)) as Readonly<{ default: ComponentType }>).default
}
