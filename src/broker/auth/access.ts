/** Route authorization. Each route declares one scope; a route without a scope rejects every request. */

import type { FastifyReply, FastifyRequest } from 'fastify'
import { sendProblem } from '../http/send-problem'
import type { Caller, IdentifyCaller } from './caller'
import { namespaceAccessError } from './namespace-access'
import type { Scope, TokenRegistry } from './tokens'

declare module 'fastify' {
  interface FastifyContextConfig {
    /** An `open` route needs no token. */
    access?: 'open' | Scope
    /** Lets an agent call the route without a scope if the URL names the agent's own node. */
    allowsOwnNode?: boolean
    /** Lets the agent that reads Hubble Relay call the route for any node. */
    allowsRelayAgent?: boolean
    /** The route accepts a YAML body. */
    takesYaml?: boolean
  }
}

export type AccessGuard = {
  readonly tokens: TokenRegistry
  /** Identifies the caller of a token that is not one of the static tokens. */
  readonly identify?: IdentifyCaller | undefined
  readonly isReadOnly?: boolean | undefined
  /** Without tokens, only local Host names are accepted. This blocks DNS rebinding from a web page. */
  readonly hostsAllowed: ((host: string) => boolean) | undefined
}

/**
 * Returns true when the request may proceed. Runs after routing, so the matched route's scope applies however the path is
 * spelled. Missing, invalid and insufficient tokens are reported as in RFC 6750, section 3.1.
 */
export async function isAuthorized(guard: AccessGuard, request: FastifyRequest, reply: FastifyReply): Promise<boolean> {
  // Read the header itself, because request.hostname follows X-Forwarded-Host behind a trusted proxy.
  const host = (request.headers.host ?? '').replace(/:\d*$/, '')
  if (guard.hostsAllowed?.(host) === false)
    return forbid(reply, `the host name ${host} is not allowed without tokens; use localhost`)
  const { access } = request.routeOptions.config
  // The list of routes is public, so a 404 reveals nothing.
  if (request.is404 || access === 'open') return true
  if (guard.isReadOnly && access !== 'read' && request.method !== 'GET')
    return forbid(reply, 'this broker runs with --read-only; send writes to a broker on the primary database')
  if (guard.tokens.isOpen && guard.identify === undefined && access !== undefined) return true
  const caller = await callerOf(guard, request)
  if (caller === undefined) return challenge(request, reply)
  request.caller = caller
  const reason = rejectionOf(caller, request)
  if (reason === undefined) return true
  reply.header(
    'WWW-Authenticate',
    `Bearer error="insufficient_scope"${access === undefined ? '' : `, scope="${access}"`}`,
  )
  return forbid(reply, reason)
}

/** Ends a long response, such as a live stream, when its token expires or its permissions change. */
export function recheckWhileOpen(guard: AccessGuard, request: FastifyRequest, reply: FastifyReply): void {
  if (guard.identify === undefined || request.routeOptions.config.access !== 'read' || reply.raw.destroyed) return
  const timer = setInterval(async () => {
    const current = await callerOf(guard, request).catch(() => undefined)
    if (JSON.stringify(current) !== JSON.stringify(request.caller)) reply.raw.destroy()
  }, recheckMs).unref()
  reply.raw.once('close', () => clearInterval(timer))
}

const recheckMs = 5000

async function callerOf({ tokens, identify }: AccessGuard, request: FastifyRequest): Promise<Caller | undefined> {
  const token = tokenOf(request)
  if (token === undefined) return undefined
  const scopes = tokens.scopesOf(token)
  return scopes === undefined ? identify?.(token) : { scopes }
}

function rejectionOf(
  { scopes, node, namespaces, reportsAllNodes }: Caller,
  request: FastifyRequest,
): string | undefined {
  const { access, allowsOwnNode, allowsRelayAgent } = request.routeOptions.config
  if (reportsAllNodes) return allowsRelayAgent ? undefined : 'this token may only report pods and flows'
  if (node === null)
    return 'this agent token has no node name; use the projected service account token of a scheduled pod on Kubernetes 1.30 or later, or a static ingest token'
  if (node !== undefined) {
    return allowsOwnNode && (request.params as { node?: string }).node === node
      ? undefined
      : `this token may only report for node ${node}`
  }
  if (access === 'read' && namespaces?.length === 0)
    return 'this token may not list pods in any namespace that the broker has data for'
  if (!scopes.some((scope) => scope === access)) return `the token does not have the scope ${access ?? 'of this path'}`
  return namespaces && namespaceAccessError(request, namespaces)
}

function forbid(reply: FastifyReply, reason: string): false {
  sendProblem(reply, 'not-allowed', reason)
  return false
}

function challenge(request: FastifyRequest, reply: FastifyReply): false {
  const isInvalid = tokenOf(request) !== undefined
  const missing =
    request.headers.authorization === undefined
      ? 'this path needs a token'
      : 'the Authorization header has no bearer token'
  reply.header('WWW-Authenticate', isInvalid ? 'Bearer error="invalid_token"' : 'Bearer')
  sendProblem(
    reply,
    'not-authenticated',
    isInvalid ? 'the token is invalid or expired' : `${missing}; send it as Authorization: Bearer TOKEN`,
  )
  return false
}

function tokenOf({ headers }: FastifyRequest): string | undefined {
  return /^Bearer +([\x21-\x7e]+) *$/i.exec(headers.authorization ?? '')?.[1]
}

/** True for host names that can only resolve to this machine. */
export function isLoopbackName(host: string): boolean {
  const name = host.toLowerCase().replace(/\.$/, '')
  return name === 'localhost' || name.endsWith('.localhost') || isLoopbackAddress(name)
}

export function isLoopbackAddress(address: string): boolean {
  return /^127\.\d+\.\d+\.\d+$/.test(address) || address === '::1' || address === '[::1]'
}
