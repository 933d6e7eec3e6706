# Both the static and the dynamic configuration.
global: {checkNewVersion: false, sendAnonymousUsage: false}
entryPoints:
  plain: {address: "ADDRESS:80"}
  secure: {address: "ADDRESS:443"}
serversTransport: {maxIdleConnsPerHost: 256}
providers:
  file: {filename: DIRECTORY/traefik.yaml, watch: false}
http:
  routers:
    plain: {entryPoints: [plain], rule: Host(`SITE`), service: site}
    secure: {entryPoints: [secure], rule: Host(`SITE`), service: site, tls: {}}
  services:
    site: {loadBalancer: {servers: [{url: "http://BACKEND"}]}}
tls:
  certificates: [{certFile: DIRECTORY/both.pem, keyFile: DIRECTORY/both.pem}]
