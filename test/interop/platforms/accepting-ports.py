"""accepting-ports.py DIRECTORY SERVER…: prints the ports that answer a request with the directory's certificate."""
import socket, ssl, sys

directory, *servers = sys.argv[1:]
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname = False
context.verify_mode = ssl.CERT_NONE
context.load_cert_chain(f"{directory}/certificate.pem", f"{directory}/key.pem")

# The bytes that precede TLS, and a request that needs no token.
PROTOCOLS = {
    8300: (b"\x03", b"\x00\x82\xadServiceMethod\xabStatus.Ping\xa3Seq\x01\x80"),
    8501: (b"", b"GET /v1/status/leader HTTP/1.0\r\n\r\n"),
}

for server in servers:
    for port, (prefix, request) in PROTOCOLS.items():
        with socket.create_connection((server, port), timeout=60) as plain:
            plain.sendall(prefix)
            try:
                with context.wrap_socket(plain) as connection:
                    connection.sendall(request)
                    if connection.recv(1):
                        print(f"{server}:{port}")
            except (ssl.SSLError, ConnectionError):
                pass
