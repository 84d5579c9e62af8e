// Detects which panels are visible or close to it. All panels share one observer.
import { useEffect, useRef, useState } from 'preact/hooks'

const listeners = new WeakMap<Element, (isInView: boolean) => void>()
let observer: IntersectionObserver | null = null

function sharedObserver(): IntersectionObserver {
  observer ??= new IntersectionObserver(
    (entries) => {
      for (const { target, isIntersecting } of entries) listeners.get(target)?.(isIntersecting)
    },
    { rootMargin: '250px 0px' },
  )
  return observer
}

/** The caller must put `place` as the `ref` on the panel's element. */
export function useInView() {
  const place = useRef<HTMLElement>(null)
  const [isInView, setInView] = useState(false)
  useEffect(() => {
    const element = place.current
    if (element === null) return
    listeners.set(element, setInView)
    sharedObserver().observe(element)
    return () => sharedObserver().unobserve(element)
  }, [])
  return { place, isInView }
}
