// Keeps the contents of menus and popovers, and rare messages, out of a dashboard's first load.
import type { ComponentType } from 'preact'
import { useLater } from '../navigation/later.ts'

/** A component whose code is loaded when it is first rendered. */
export const later = <P extends object>(load: () => Promise<ComponentType<P>>) =>
  function Later(props: P) {
    const Loaded = useLater(load)
    return Loaded && <Loaded {...props} />
  }

export const LaterEmpty = later(async () => (await import('../design/empty.tsx')).Empty)
