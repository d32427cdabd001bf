/** The server's TLS certificate, reloaded when its files change. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createSecureContext, type Server } from 'node:tls'
import { Failure } from '#base/failure'
import type { Logger } from '../log'

export type Certificate = {
  readonly certFile: string
  readonly keyFile: string
  readonly cert: string
  readonly key: string
}

/** Polling also notices the symlink swap with which Kubernetes updates a mounted Secret. */
const pollMs = 2000

export function readCertificate(certFile: string, keyFile: string): Certificate {
  try {
    const [cert, key] = [readFileSync(certFile, 'utf8'), readFileSync(keyFile, 'utf8')]
    if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)))
      throw new RangeError('the key does not match the certificate')
    createSecureContext({ cert, key })
    return { certFile, keyFile, cert, key }
  } catch (error) {
    throw new Failure(
      'input.unreadable',
      `cannot load the PEM certificate ${certFile} with the key ${keyFile}: ${(error as Error).message}`,
      error,
    )
  }
}

export function watchCertificate(server: Server, initial: Certificate, log: Logger): void {
  let current = initial
  let lastProblem = ''
  const timer = setInterval(() => {
    try {
      const next = readCertificate(current.certFile, current.keyFile)
      lastProblem = ''
      if (next.cert === current.cert) return
      server.setSecureContext(next)
      current = next
      log.info('reloaded the TLS certificate')
    } catch (error) {
      const { message } = error as Error
      if (message !== lastProblem) log.warn(`${message}; the previous certificate stays in use`)
      lastProblem = message
    }
  }, pollMs).unref()
  server.once('close', () => clearInterval(timer))
}
