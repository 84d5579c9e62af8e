// Which addresses only this machine can reach.

/** @param address a host with a colon and a port. */
export const isLoopback = (address: string): boolean => /^(localhost|127\.[\d.]+|\[::1\]):/.test(address)
