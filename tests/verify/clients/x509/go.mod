module nightjar/verify/x509

go 1.26.0
