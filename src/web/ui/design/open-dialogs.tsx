// Dialogs that do not belong to the component that opened them. A refresh may move or remove the row of a list, which
// would close a dialog inside it, with all that the user has typed.
import { Fragment, type ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'

type Render = (close: () => void) => ComponentChildren
type Opening = Readonly<{ name: string; load: () => Render | Promise<Render> }>

let open: ((opening: Opening) => void) | null = null

/**
 * Shows a dialog until it closes itself or the page changes. It replaces an open one with the same name.
 * @param load may first import the dialog's code.
 */
export const openDialog = (name: string, load: Opening['load']): void => open?.({ name, load })

/** `reportLoaded` learns whether the code of each dialog has arrived. */
type Props = Readonly<{ page: string; reportLoaded: (isLoaded: boolean) => void }>

/** Renders what `openDialog` opens. The application has one of these. */
export function OpenDialogs({ page, reportLoaded }: Props) {
  const [dialogs, setDialogs] = useState<readonly Readonly<{ name: string; render: Render }>[]>([])
  const close = (name: string): void => setDialogs((all) => all.filter((dialog) => dialog.name !== name))

  useLayoutEffect(() => {
    let hasLeft = false
    setDialogs([])
    open = ({ name, load }) =>
      void Promise.resolve(load()).then(
        (render) => {
          if (hasLeft) return
          reportLoaded(true)
          setDialogs((all) => [...all.filter((dialog) => dialog.name !== name), { name, render }])
        },
        () => reportLoaded(false),
      )
    return () => {
      hasLeft = true
    }
  }, [page])

  return dialogs.map(({ name, render }) => <Fragment key={name}>{render(() => close(name))}</Fragment>)
}
