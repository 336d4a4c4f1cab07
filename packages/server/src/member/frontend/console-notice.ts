import { Style, styled } from '@etcd-ts/platform/terminal'
import { type ServerConfig, isSecure, isUnix } from '../../common/config/index.ts'

const ANY_HOSTS = ['0.0.0.0', '::']

/**
 * Tells a person at a terminal where the web console is.
 *
 * @param url `Frontend.consoleUrl`
 * @returns lines to print; none if the console is turned off
 */
export function consoleNotice(url: string | undefined, config: ServerConfig, hasColor: boolean): string {
  const { listenClientHttpUrls, listenClientUrls, enableConsole, enableGrpcGateway } = config
  const listened = (listenClientHttpUrls.length > 0 ? listenClientHttpUrls : listenClientUrls).find(
    (each) => !isUnix(each),
  )
  if (listened === undefined && enableConsole && enableGrpcGateway)
    return '\n  The web console needs an http or https listen URL: browsers cannot open Unix sockets.\n\n'
  if (url === undefined || listened === undefined) return ''
  // The certificate need not be valid for localhost, but clients check it against the advertised host.
  const advertised = config.advertiseClientUrls.find(
    (each) => isSecure(each) && !isUnix(each) && !ANY_HOSTS.includes(each.hostname),
  )
  const shown =
    isSecure(listened) && ANY_HOSTS.includes(listened.hostname) && advertised !== undefined
      ? url.replace('localhost', advertised.host.replace(/:\d+$/, ''))
      : url
  const { clientCertAuth, trustedCaFile } = config.clientTls
  const needsCertificate = isSecure(listened) && (clientCertAuth || trustedCaFile !== '')
  const note = needsCertificate ? ' (the browser needs a client certificate)' : ''
  return `\n  Web console: ${styled(shown, Style.bold, hasColor)}${note}\n\n`
}
