package main

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// connectAs connects as the given user. In CERTIFICATE mode the password is ignored.
func connectAs(name, password string) (*clientv3.Client, error) {
	config := clientv3.Config{
		Endpoints:   []string{endpoint},
		DialTimeout: 10 * time.Second,
		Username:    name,
		Password:    password,
		Logger:      zap.NewNop(),
	}
	if securityMode != "PLAIN" {
		tlsInfo := transport.TLSInfo{TrustedCAFile: filepath.Join(certDir, "authority.crt")}
		if securityMode == "CERTIFICATE" {
			config.Username, config.Password = "", ""
			tlsInfo.CertFile = filepath.Join(certDir, name+".crt")
			tlsInfo.KeyFile = filepath.Join(certDir, name+".key")
		}
		var err error
		if config.TLS, err = tlsInfo.ClientConfig(); err != nil {
			return nil, err
		}
	}
	return clientv3.New(config)
}

// enableAuth creates the root user and enables authentication.
func enableAuth(ctx context.Context) error {
	_, addErr := client.UserAdd(ctx, "root", "root")
	_, grantErr := client.UserGrantRole(ctx, "root", "root")
	_, enableErr := client.AuthEnable(ctx)
	return errors.Join(addErr, grantErr, enableErr)
}

// auth creates a user and checks its permissions.
func auth(ctx context.Context) error {
	if securityMode == "PLAIN" {
		if err := enableAuth(ctx); err != nil {
			return err
		}
	}
	root, err := connectAs("root", "root")
	if err != nil {
		return err
	}
	defer root.Close()
	defer root.AuthDisable(ctx)
	_, roleAddErr := root.RoleAdd(ctx, "role")
	_, permissionErr := root.RoleGrantPermission(
		ctx, "role", "own/", clientv3.GetPrefixRangeEnd("own/"), clientv3.PermissionType(clientv3.PermReadWrite))
	_, userAddErr := root.UserAdd(ctx, "user", "p")
	_, grantErr := root.UserGrantRole(ctx, "user", "role")
	user, connectErr := connectAs("user", "p")
	if err := errors.Join(roleAddErr, permissionErr, userAddErr, grantErr, connectErr); err != nil {
		return err
	}
	defer user.Close()
	response, putErr := user.Put(ctx, "own/a", "1")
	_, deniedErr := user.Put(ctx, "other", "1")
	if putErr != nil {
		return putErr
	}
	events, watchErr := collect(user.Watch(ctx, "own/a", clientv3.WithRev(response.Header.Revision)), 1)
	// This invalidates the token, so the client must reauthenticate transparently.
	_, changeErr := root.UserChangePassword(ctx, "user", "p")
	_, getErr := user.Get(ctx, "own/a")
	return errors.Join(
		expectEqual(deniedErr, rpctypes.ErrPermissionDenied),
		expectEqual(events, "PUT own/a=1"),
		watchErr, changeErr, getErr, checkUnauthenticated(ctx))
}

// checkUnauthenticated checks that missing or wrong credentials are rejected.
func checkUnauthenticated(ctx context.Context) error {
	anonymous, err := connectAs("nobody", "")
	if err != nil {
		return err
	}
	defer anonymous.Close()
	_, getErr := anonymous.Get(ctx, "own/a")
	if securityMode == "CERTIFICATE" {
		return expectEqual(getErr, rpctypes.ErrPermissionDenied)
	}
	_, loginErr := connectAs("user", "wrong")
	return errors.Join(expectEqual(getErr, rpctypes.ErrUserEmpty), expectEqual(loginErr, rpctypes.ErrAuthFailed))
}
