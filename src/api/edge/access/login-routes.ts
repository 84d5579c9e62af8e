// The routes that every program with an access file has: who the caller is, and signing in.
import { pathOf } from '../../../base/url-path.ts'
import { success, type ApiResponse } from '../envelope.ts'
import type { Route, Surface } from '../routes.ts'
import type { AccessGuard } from './guard.ts'

export function loginRoutes(guard: AccessGuard, { externalUrl }: Surface): Route[] {
  const common = { methods: ['GET'], needsReady: false }
  return [
    {
      ...common,
      path: '/api/promhive/caller',
      right: 'login',
      api: true,
      handler: ({ caller }) => ({ ...success(caller!.data()), headers: { 'Cache-Control': 'no-store' } }),
    },
    {
      ...common,
      path: '/login',
      right: 'login',
      // If anonymous callers may read, no other page makes the browser ask for a password.
      handler: ({ caller }) => (caller!.credential === 'anonymous' ? guard.challenge() : redirect(`${pathOf(externalUrl)}/`)),
    },
  ]
}

const redirect = (to: string): ApiResponse => ({ status: 302, contentType: '', body: '', headers: { Location: to } })
