// Loaded by `node --import` before the program: each web port then lists its routes for a request with this header.
import { subscribe } from 'node:diagnostics_channel'

subscribe('fastify.initialization', ({ fastify }) => {
  const routes = []
  fastify.addHook('onRoute', ({ method, url, config, constraints }) => {
    const isGrpc = constraints?.protocol === 'grpc'
    for (const one of [method].flat()) routes.push({ method: one, path: config.path ?? url, isGrpc })
  })
  fastify.addHook('onRequest', (request, reply, next) => {
    if (request.headers['x-list-routes'] === undefined) next()
    else reply.header('X-Routes', 'listed').send(routes)
  })
})
