// An ordinary gophercloud program that knows nothing of Moorage.
//
// It logs in with clouds.yaml if OS_CLOUD is set, and with the other OS_* variables otherwise. It then runs one
// command per line of its input, and prints one line for each: "ok RESULT" or "error MESSAGE".
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"
	"github.com/gophercloud/gophercloud/v2/openstack/blockstorage/v3/volumes"
	"github.com/gophercloud/gophercloud/v2/openstack/compute/v2/servers"
	"github.com/gophercloud/gophercloud/v2/openstack/compute/v2/volumeattach"
	"github.com/gophercloud/gophercloud/v2/openstack/config/clouds"
	"github.com/gophercloud/gophercloud/v2/openstack/networking/v2/ports"
)

const commandTimeout = 5 * time.Minute

type cloud struct {
	nova, neutron, cinder *gophercloud.ServiceClient
}

func main() {
	c, err := connect(context.Background())
	if err != nil {
		log.Fatal(err)
	}

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		name, arguments, _ := strings.Cut(lines.Text(), " ")
		if result, err := c.run(name, strings.Fields(arguments)); err != nil {
			fmt.Println("error", strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ok", result)
		}
	}
}

func authOptions() (gophercloud.AuthOptions, error) {
	if os.Getenv("OS_CLOUD") == "" {
		return openstack.AuthOptionsFromEnv()
	}

	options, _, _, err := clouds.Parse()
	return options, err
}

func connect(ctx context.Context) (*cloud, error) {
	options, err := authOptions()
	if err != nil {
		return nil, err
	}

	options.AllowReauth = true
	provider, err := openstack.AuthenticatedClient(ctx, options)
	if err != nil {
		return nil, err
	}

	var c cloud
	if c.nova, err = openstack.NewComputeV2(provider, gophercloud.EndpointOpts{}); err != nil {
		return nil, err
	}
	if c.neutron, err = openstack.NewNetworkV2(provider, gophercloud.EndpointOpts{}); err != nil {
		return nil, err
	}
	if c.cinder, err = openstack.NewBlockStorageV3(provider, gophercloud.EndpointOpts{}); err != nil {
		return nil, err
	}
	return &c, nil
}

func (c *cloud) run(name string, arguments []string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()

	switch name {
	case "create-port":
		return c.createPort(ctx, arguments[0])
	case "create-server":
		return c.createServer(ctx, arguments[0], arguments[1], arguments[2])
	case "create-volume":
		return c.createVolume(ctx, arguments[0])
	case "attach":
		return c.attach(ctx, arguments[0], arguments[1])
	case "server-status":
		return c.serverStatus(ctx, arguments[0])
	case "volume-status":
		return c.volumeStatus(ctx, arguments[0])
	}
	return "", fmt.Errorf("unknown command %q", name)
}

func (c *cloud) createPort(ctx context.Context, networkID string) (string, error) {
	port, err := ports.Create(ctx, c.neutron, ports.CreateOpts{NetworkID: networkID}).Extract()
	if err != nil {
		return "", err
	}
	return port.ID, nil
}

func (c *cloud) createServer(ctx context.Context, flavorID, imageID, portID string) (string, error) {
	options := servers.CreateOpts{
		Name:      "gophercloud",
		FlavorRef: flavorID,
		ImageRef:  imageID,
		Networks:  []servers.Network{{Port: portID}},
	}
	server, err := servers.Create(ctx, c.nova, options, nil).Extract()
	if err != nil {
		return "", err
	}
	return server.ID, nil
}

func (c *cloud) createVolume(ctx context.Context, imageID string) (string, error) {
	volume, err := volumes.Create(ctx, c.cinder, volumes.CreateOpts{Size: 1, ImageID: imageID}, nil).Extract()
	if err != nil {
		return "", err
	}
	return volume.ID, nil
}

func (c *cloud) attach(ctx context.Context, serverID, volumeID string) (string, error) {
	attachment, err := volumeattach.Create(ctx, c.nova, serverID, volumeattach.CreateOpts{VolumeID: volumeID}).Extract()
	if err != nil {
		return "", err
	}
	return attachment.Device, nil
}

func (c *cloud) serverStatus(ctx context.Context, id string) (string, error) {
	server, err := servers.Get(ctx, c.nova, id).Extract()
	if err != nil {
		return "", err
	}
	return server.Status, nil
}

func (c *cloud) volumeStatus(ctx context.Context, id string) (string, error) {
	volume, err := volumes.Get(ctx, c.cinder, id).Extract()
	if err != nil {
		return "", err
	}
	return volume.Status, nil
}
