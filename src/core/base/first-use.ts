/**
 * Returns a function that loads something when it is first needed, and then keeps it. Callers that arrive meanwhile
 * share that attempt. A failure is not kept, so the next call tries again. Otherwise a brief shortage of file
 * descriptors would break the feature until a restart.
 */
export function onFirstUse<T>(load: () => Promise<T>): () => Promise<T> {
  let loading: Promise<T> | null = null
  return () => {
    loading ??= load().catch((thrown: unknown) => {
      loading = null
      throw thrown
    })
    return loading
  }
}
